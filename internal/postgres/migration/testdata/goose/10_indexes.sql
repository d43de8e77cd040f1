-- +goose NO TRANSACTION
-- +goose Up
CREATE INDEX CONCURRENTLY by_sku ON orders (sku);
CREATE INDEX CONCURRENTLY by_state ON orders (state);

-- +goose Down
DROP INDEX CONCURRENTLY by_sku;
