CREATE INDEX CONCURRENTLY by_sku ON orders (sku);
