CREATE INDEX CONCURRENTLY by_sku ON orders (sku);
CREATE INDEX CONCURRENTLY by_state ON orders (state);
