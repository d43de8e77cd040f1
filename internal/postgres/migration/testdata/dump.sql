--
-- PostgreSQL database dump
--

\restrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4

-- Dumped from database version 18.6
-- Dumped by pg_dump version 18.6

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

DROP DATABASE "shop-db";
--
-- Name: shop-db; Type: DATABASE; Schema: -; Owner: shop_owner
--

CREATE DATABASE "shop-db" WITH TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'C';


ALTER DATABASE "shop-db" OWNER TO shop_owner;

\unrestrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4
\encoding SQL_ASCII
\connect -reuse-previous=on "dbname='shop-db'"
\restrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: DATABASE "shop-db"; Type: COMMENT; Schema: -; Owner: shop_owner
--

COMMENT ON DATABASE "shop-db" IS 'x';


--
-- Name: shop-db; Type: DATABASE PROPERTIES; Schema: -; Owner: shop_owner
--

ALTER DATABASE "shop-db" SET work_mem TO '7MB';


\unrestrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4
\encoding SQL_ASCII
\connect -reuse-previous=on "dbname='shop-db'"
\restrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: audit; Type: SCHEMA; Schema: -; Owner: shop_owner
--

CREATE SCHEMA audit;


ALTER SCHEMA audit OWNER TO shop_owner;

--
-- Name: state; Type: TYPE; Schema: public; Owner: shop_owner
--

CREATE TYPE public.state AS ENUM (
    'new'
);


ALTER TYPE public.state OWNER TO shop_owner;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: orders; Type: TABLE; Schema: public; Owner: shop_owner
--

CREATE TABLE public.orders (
    id integer NOT NULL,
    state public.state,
    note text DEFAULT 'a;b'::text,
    sku text
);


ALTER TABLE public.orders OWNER TO shop_owner;

--
-- Name: total(); Type: FUNCTION; Schema: public; Owner: shop_owner
--

CREATE FUNCTION public.total() RETURNS bigint
    LANGUAGE sql
    BEGIN ATOMIC
 SELECT
         CASE
             WHEN true THEN count(*)
             ELSE NULL::bigint
         END AS "case"
    FROM public.orders;
END;


ALTER FUNCTION public.total() OWNER TO shop_owner;

--
-- Name: orders_id_seq; Type: SEQUENCE; Schema: public; Owner: shop_owner
--

CREATE SEQUENCE public.orders_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER SEQUENCE public.orders_id_seq OWNER TO shop_owner;

--
-- Name: orders_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: shop_owner
--

ALTER SEQUENCE public.orders_id_seq OWNED BY public.orders.id;


--
-- Name: orders id; Type: DEFAULT; Schema: public; Owner: shop_owner
--

ALTER TABLE ONLY public.orders ALTER COLUMN id SET DEFAULT nextval('public.orders_id_seq'::regclass);


--
-- Data for Name: orders; Type: TABLE DATA; Schema: public; Owner: shop_owner
--

COPY public.orders (id, state, note, sku) FROM stdin;
1	\N	it's; a\ttab\n\\.	\N
2	\N	-- +goose Down	\N
3	\N	\N	\N
\.


--
-- Name: orders_id_seq; Type: SEQUENCE SET; Schema: public; Owner: shop_owner
--

SELECT pg_catalog.setval('public.orders_id_seq', 3, true);


--
-- Name: orders orders_pkey; Type: CONSTRAINT; Schema: public; Owner: shop_owner
--

ALTER TABLE ONLY public.orders
    ADD CONSTRAINT orders_pkey PRIMARY KEY (id);


--
-- Name: by_sku; Type: INDEX; Schema: public; Owner: shop_owner
--

CREATE INDEX by_sku ON public.orders USING btree (sku);


--
-- Name: by_state; Type: INDEX; Schema: public; Owner: shop_owner
--

CREATE INDEX by_state ON public.orders USING btree (state);


--
-- Name: orders; Type: ROW SECURITY; Schema: public; Owner: shop_owner
--

ALTER TABLE public.orders ENABLE ROW LEVEL SECURITY;

--
-- Name: orders reads; Type: POLICY; Schema: public; Owner: shop_owner
--

CREATE POLICY reads ON public.orders TO shop_reader USING (true);


--
-- Name: DATABASE "shop-db"; Type: ACL; Schema: -; Owner: shop_owner
--

GRANT CONNECT ON DATABASE "shop-db" TO shop_reader;


--
-- Name: TABLE orders; Type: ACL; Schema: public; Owner: shop_owner
--

GRANT SELECT ON TABLE public.orders TO shop_reader;


--
-- Name: DEFAULT PRIVILEGES FOR TABLES; Type: DEFAULT ACL; Schema: audit; Owner: shop_owner
--

ALTER DEFAULT PRIVILEGES FOR ROLE shop_owner IN SCHEMA audit GRANT SELECT ON TABLES TO shop_reader;


--
-- PostgreSQL database dump complete
--

\unrestrict 0aDbAYuRvh7V7Jn9REEnQpUylWDgT1KwPVLYooumKxMgFuwc9dOsSlAQgxldCc4

