create table orders (id bigserial primary key, ref text not null, status text not null default 'placed');
create table outbox (
    position bigserial primary key,
    id       uuid not null default gen_random_uuid(),
    route    text not null,
    ref      text not null,
    order_id bigint not null,
    state    text not null default 'new',
    attempts int not null default 0,
    leased   timestamptz
);
create table jobs (ref text not null, done boolean not null default false);
create table audit (ref text not null);
create table idempotency_keys (ref text primary key);
