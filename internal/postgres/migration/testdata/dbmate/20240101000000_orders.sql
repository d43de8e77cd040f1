-- migrate:up
CREATE TYPE state AS ENUM ('new');
CREATE TABLE orders (id int PRIMARY KEY, state state, note text DEFAULT 'a;b', sku text);
CREATE INDEX by_state ON orders (state);
CREATE FUNCTION total() RETURNS bigint LANGUAGE sql BEGIN ATOMIC SELECT CASE WHEN true THEN count(*) END FROM orders; END

-- migrate:down
DROP TABLE orders;
