create table orders (ref uuid primary key, sku text not null);

create table outbox (
    position bigint generated always as identity primary key,
    id       uuid not null default gen_random_uuid(),
    ref      uuid not null,
    sent     boolean not null default false
);
create index on outbox (position) where not sent;

create table inbox (id uuid primary key);
create table shipments (ref uuid not null);
