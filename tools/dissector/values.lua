-- Shows the names and values of requests and replies. Many values are lists of structs.
--
-- Each function in the tables takes a span with the value, a tree, and the words of the message's summary.
local layout, text, structs = require("layout"), require("text"), require("structs")
local values = {}

local WORDS_MAX = 6
local TEXTS = {"name", "value", "note"} -- in this order, they follow a struct that has their lengths
for _, name in ipairs(TEXTS) do structs.field(name, "text") end
local data, lease = structs.field("data", "bytes"), structs.field("lease", "number")

-- Shows the next bytes as one of TEXTS, and returns them.
function values.show_text(span, tree, name, length)
    if length == 0 then return "" end
    local range = span:take(length, name)
    tree:add(structs.fields[name], range, text.escape(range:raw()))
    return range:raw()
end

-- Shows the rest of the span as bytes.
function values.show_data(span, tree)
    if span:left() > 0 then tree:add(data, span:take(span:left())) end
end

local function show_plain(span, tree)
    values.show_text(span, tree, "value", span:left())
end

-- Shows a struct and its texts. Returns the name, if it has one.
local function show_record(span, tree, struct, label, is_unpadded)
    local start, name = span.at, nil
    structs.show_nested(span, tree, struct, label or struct:gsub("^wire_", ""), function(subtree, members)
        for _, part in ipairs(TEXTS) do
            local bytes = values.show_text(span, subtree, part, members[part .. "_length"] or 0)
            if part == "name" and bytes ~= "" then name = text.quote(bytes) end
        end
        if not is_unpadded then span:align(start) end
        return name or members.name
    end)
    return name
end

local function list_of(struct, is_unpadded)
    return function(span, tree)
        while span:left() > 0 do show_record(span, tree, struct, nil, is_unpadded) end
    end
end

-- These structs, as far as the value goes.
local function series_of(...)
    local series = {...}
    return function(span, tree)
        for _, struct in ipairs(series) do
            if span:left() > 0 then show_record(span, tree, struct) end
        end
        show_plain(span, tree)
    end
end

local function show_leases(span, tree)
    while span:left() > 0 do tree:add_le(lease, span:take(8, "lease")) end
end

-- Adds a name to the summary, which has room for a few.
local function mention(words, name)
    if #words < WORDS_MAX and name ~= words[#words] then words[#words + 1] = name end
end

local function named_list_of(struct, is_unpadded)
    return function(span, tree, words)
        while span:left() > 0 do mention(words, show_record(span, tree, struct, nil, is_unpadded)) end
    end
end

local function show_txn(span, tree, words)
    local txn = structs.show(span, tree, "wire_txn")
    for _ = 1, txn.compares do mention(words, show_record(span, tree, "wire_compare", "if")) end
    for _ = 1, txn.thens do mention(words, show_record(span, tree, "wire_action", "then")) end
    for _ = 1, txn.elses do mention(words, show_record(span, tree, "wire_action", "else")) end
end

local show_happened = list_of("wire_happened")

local function show_feed(span, tree)
    show_record(span, tree, "wire_feed")
    show_happened(span, tree)
end

local show_results = list_of("wire_result")

local function show_outcome(span, tree)
    show_record(span, tree, "wire_outcome")
    show_results(span, tree)
end

-- By operation. operations.def has these facts only in comments.
local OF_REQUESTS = {
    acquire_all = named_list_of("wire_wanted", true),
    txn = show_txn,
    commit = named_list_of("wire_step"),
    upload = values.show_data,
    feed = series_of("wire_feed_question"),
    member_change = series_of("wire_member_change"),
    raise_level = series_of("wire_level"),
    raise_limits = values.show_data,
    expire_keys = list_of("wire_key_expiry", true),
}
local OF_REPLIES = {
    feed = show_feed,
    barrier = series_of("wire_barrier"),
    members = series_of("wire_members"),
    report = series_of("wire_report"),
    member_change = series_of("wire_members"),
    backup = values.show_data,
    read_part = values.show_data,
    read_results = values.show_data,
    list = values.show_data,
    read_list = values.show_data,
    commit = show_outcome,
}
-- By enum wire_tells.
local TOLD = {
    key = list_of("wire_key"),
    keys = list_of("wire_key"),
    claims = list_of("wire_claim"),
    leases = list_of("wire_lease"),
    results = show_results,
    counters = list_of("wire_counter"),
    traces = list_of("wire_trace"),
    places = list_of("wire_place"),
    status = series_of("wire_status", "wire_health", "wire_certificate"),
}
for _, by_operation in ipairs({OF_REQUESTS, OF_REPLIES}) do
    for name in pairs(by_operation) do assert(layout.operations[name], name) end
end

function values.of_request(op)
    local unit = layout.operations[op] and layout.operations[op].unit
    if unit == "uint32_t" then return values.show_data end
    return OF_REQUESTS[op] or unit == "uint64_t" and show_leases or unit and list_of(unit) or show_plain
end

-- Only the request says what the answer to a watch has. It may be nil.
function values.of_reply(op, request)
    if op == "watch" then
        return not request and values.show_data or request.has_revision and show_happened or list_of("wire_moment")
    end
    return OF_REPLIES[op] or layout.operations[op] and TOLD[layout.operations[op].tells[3]] or show_plain
end

return values
