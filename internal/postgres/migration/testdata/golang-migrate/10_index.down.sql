DROP INDEX by_sku;
