ALTER TABLE orders ADD sku text;
CREATE INDEX by_state ON orders (state);
CREATE FUNCTION total() RETURNS bigint LANGUAGE sql RETURN (SELECT count(sku) FROM orders);
