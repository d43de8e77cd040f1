# gate --base refuses a service that reads no file of its checkout.
exec consumer
