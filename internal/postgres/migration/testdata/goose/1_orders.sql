-- +goose Up
CREATE TYPE state AS ENUM ('new');
CREATE TABLE orders (id int PRIMARY KEY, state state, note text DEFAULT 'a;b');

-- +goose Down
DROP TABLE orders;
