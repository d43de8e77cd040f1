BEGIN;
CREATE TYPE state AS ENUM ('new');
CREATE TABLE orders (id int PRIMARY KEY, state state);
COMMIT;
