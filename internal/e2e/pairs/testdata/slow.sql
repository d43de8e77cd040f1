-- An instance handles fewer than 50 msg/s, so that a search or a plan finds its limit with little CPU time.
create function pause() returns trigger language plpgsql as $$ begin perform pg_sleep(0.02); return new; end $$;
create trigger pause before insert on handled for each row execute function pause();

-- The consumer reads its tables when it stops, which must be quick after thousands of messages, too.
create index on handled (order_id);
