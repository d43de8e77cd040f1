package main

// A style is a way of writing to schema.sql.
type style struct {
	// A message runs these transactions. One with a single statement has no BEGIN. A statement that
	// affects no row ends the message with a commit, unless it begins with "-".
	transactions [][]string
	onError      string // runs if a transaction fails
	onStart      string
	concurrent   bool   // each delivery has a goroutine
	background   string // runs four times a second
	batch        string // replaces transactions: the messages of a batch that take effect, from incoming and claimed
}

const (
	claim   = "insert into inbox (id) values (@id) on conflict do nothing"
	reserve = "update stock set reserved = reserved + @count, updated_at = now() where sku = @sku"
	order   = "insert into orders (order_id, sku) values (@order, @sku)"
	upsert  = "insert into latest (order_id, count) values (@order, @count) on conflict (order_id) do update set updated_at = now(), "
	part    = "-insert into parts select @order, "
)

var styles = map[string]style{
	"inbox":        {transactions: [][]string{{claim, order}}},
	"counter":      {transactions: [][]string{{reserve}}},
	"unchecked":    {transactions: [][]string{{"-" + claim, reserve}}},
	"claim-first":  {transactions: [][]string{{claim}, {reserve}}},
	"effect-first": {transactions: [][]string{{"select where not exists (select from inbox where id = @id)"}, {reserve}, {claim}}},
	"hashed":       {transactions: [][]string{{"insert into digests values (encode(sha256(convert_to(@id, 'UTF8')), 'hex')) on conflict do nothing", reserve}}},
	"last-id":      {transactions: [][]string{{"update stock set reserved = reserved + @count, last_id = @id where sku = @sku and last_id is distinct from @id"}}},
	"rewrite":      {transactions: [][]string{{"-delete from orders where order_id = @order", order}}},
	"revision":     {transactions: [][]string{{upsert + "count = @count, revision = latest.revision + 1"}}},
	"upsert-add":   {transactions: [][]string{{upsert + "count = latest.count + @count"}}},
	"renewal":      {transactions: [][]string{{"insert into plans values (@order, '2100-01-02Z') on conflict (order_id) do update set until = plans.until + '24h'"}}},
	"refusing":     {transactions: [][]string{{claim, reserve + " and @seq % 8 <> 2"}}},
	"sold-out":     {transactions: [][]string{{claim, reserve + " and (@seq % 8 <> 2 or @seq < 48)"}}},
	"newest-only":  {transactions: [][]string{{claim, "update marks set newest = @seq where newest <= @seq", reserve}}},
	"random":       {transactions: [][]string{{claim, "update stock set reserved = reserved + @count, points = points + 1000 * random() where sku = @sku"}}},
	"watermark":    {transactions: [][]string{{claim, "update stock set reserved = reserved + @count, last_seq = @seq where sku = @sku and last_seq < @seq"}}},
	"lost-update": {concurrent: true, transactions: [][]string{
		{claim, "update stock set reserved = (select reserved + @count from stock, pg_sleep((@seq % 8 = 1)::int * 0.1) where sku = @sku) where sku = @sku"},
	}},
	"per-line": {transactions: [][]string{
		{part + "1 on conflict do nothing"}, {part + "2 on conflict do nothing"}, {part + "3 where @seq >= 50 on conflict do nothing"},
	}},
	"status": {transactions: [][]string{
		{"insert into inbox (id, status) values (@id, 'pending') on conflict (id) do update set attempts = inbox.attempts + 1"},
		{"update inbox set status = 'done' where id = @id and status = 'pending'", reserve},
	}},
	"states": {
		transactions: [][]string{
			{"-insert into inbox (id, status) values (@id, 'new') on conflict do nothing"},
			{"update inbox set status = 'working' where id = @id and status <> 'done'"},
			{"update inbox set status = 'done' where id = @id", reserve},
		},
		onError: "update inbox set status = 'failed' where id = @id and status <> 'done'",
	},
	"audit": {
		transactions: [][]string{{"insert into audit values ('received ' || @id)"}, {claim, order}},
		onError:      "insert into audit values ('failed ' || @id)",
		background:   "update marks set beats = beats + 1",
	},
	"deferred": {
		transactions: [][]string{{"insert into jobs values (@id, @sku, @count) on conflict do nothing"}},
		background: `with due as (update jobs set done = true where not done returning sku, count)
			update stock set reserved = reserved + sum from (select sku, sum(count) from due group by sku) d where d.sku = stock.sku`,
	},
	"outbox-only": {transactions: [][]string{{"insert into outbox (payload) values (jsonb_build_object('cause', @id::text))"}}},
	"unlogged":    {transactions: [][]string{{"insert into scratch values (@id)"}}, onStart: "create unlogged table if not exists scratch (id uuid)"},

	"batch":           {batch: "select distinct * from incoming join claimed using (id)"},
	"batch-unchecked": {batch: "select * from incoming"},
	"batch-any-new":   {batch: "select * from incoming where exists (select from claimed)"},
}
