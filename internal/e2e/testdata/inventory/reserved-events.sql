-- Gives each reservation an event in the same transaction, as the service does for each refusal.
CREATE FUNCTION tell_reserved() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO outbox (message_id, type, payload) VALUES (NEW.message_id, 'inventory.reserved', '{}');
    RETURN NULL;
END $$;

CREATE TRIGGER tell_reserved AFTER INSERT ON reservations FOR EACH ROW EXECUTE FUNCTION tell_reserved();
