-- +goose Up
-- +goose StatementBegin
CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS $body$
BEGIN
    RETURN (SELECT count(*) FROM orders);
END
$body$
-- +goose StatementEnd
LOCK TABLE orders;
ALTER TABLE orders ADD sku text;

-- +goose Down
-- +goose StatementBegin
DROP FUNCTION total;
-- +goose StatementEnd
