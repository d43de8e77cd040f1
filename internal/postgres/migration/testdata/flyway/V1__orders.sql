CREATE TYPE state AS ENUM ('new');
CREATE TABLE ${flyway:defaultSchema}.orders (id int PRIMARY KEY, state state);
SET search_path = pg_catalog;
