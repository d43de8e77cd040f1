-- migrate:up transaction:false
CREATE INDEX CONCURRENTLY by_sku ON orders (sku);

-- migrate:down transaction:false
DROP INDEX CONCURRENTLY by_sku;
