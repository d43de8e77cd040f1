ALTER TABLE orders ADD sku text;
