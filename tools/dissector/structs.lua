-- Declares a field of Wireshark for each member of each struct, and shows structs.
--
-- The member `term` of struct wire_vote is the field conclave.vote.term. Enums are shown as text.
local layout, text, Span = require("layout"), require("text"), require("span")
local structs = {fields = {}}

-- Structs whose members have shorter names, so that conclave.lease finds requests, replies and events.
local PREFIXES = {["wire_head"] = "", ["wire_request"] = "", ["wire_reply"] = "", ["wire_event"] = ""}
-- For members whose comment names no enum.
local ENUMS = {op = "wire_op", status = "wire_status_code"}
local HEXADECIMAL = {magic = true, flags = true, cluster = true, birth = true, disk = true, nonce = true,
    checksum = true, state_hash = true, fingerprint = true, upload = true, counter = true, incarnation = true}
local KINDS = {
    number = function(filter, name, size)
        if not HEXADECIMAL[name] then return ProtoField.uint64(filter, name) end
        return (size <= 4 and ProtoField.uint32 or ProtoField.uint64)(filter, name, base.HEX)
    end,
    text = function(filter, name) return ProtoField.string(filter, name) end,
    bytes = function(filter, name) return ProtoField.bytes(filter, name) end,
    frame = function(filter, name) return ProtoField.framenum(filter, name) end,
    time = function(filter, name) return ProtoField.relative_time(filter, name) end,
}
local kinds = {}

-- The field conclave.NAME. New fields can only be declared while the dissector loads.
function structs.field(name, kind, size)
    if not structs.fields[name] then
        structs.fields[name], kinds[name] = KINDS[kind]("conclave." .. name, name:match("[^.]*$"), size or 8), kind
    end
    assert(kinds[name] == kind, "two kinds of fields have the name " .. name)
    return structs.fields[name]
end

local function declare(member, prefix)
    member.name = member.names[1]
    if layout.structs[member.type] or member.name:find("^reserved") then return end
    member.enum = member.enum or ENUMS[member.name]
    member.kind = (member.enum or member.type == "char" or member.name == "ip") and "text"
        or member.count and member.type == "uint8_t" and "bytes" or "number"
    member.prefix = prefix
    if prefix == "" and member.name == "mode" then member.kind = "text" end -- its enum depends on the operation
    for _, name in ipairs(member.names) do structs.field(prefix .. name, member.kind, member.size) end
end

for name, struct in pairs(layout.structs) do
    local prefix = PREFIXES[name] or name:find("^sealed") and "sealed." or name:gsub("^wire_", "") .. "."
    for _, member in ipairs(struct) do
        declare(member, prefix)
        struct[member.name] = member
    end
end

-- The label of a value. One that the enum does not have is shown as a number, with a note.
function structs.label(tree, enum, number)
    local label = layout.enums[enum][number]
    if label then return label end
    tree:add_proto_expert_info(Span.notes.unknown, ("Unknown to this dissector: %d in enum %s"):format(number, enum))
    return tostring(number)
end

-- A member with at most 4 bytes of the struct that begins at the span's place, as a number. It does not advance.
function structs.peek(span, struct, name)
    local member, ahead = layout.structs[struct][name], span:split(0)
    ahead.stop = span.stop
    return ahead:take(member.offset + member.size, "struct " .. struct)(member.offset):le_uint()
end

-- In most structs, 0 stands for "none".
local function label_of_member(tree, member, number)
    local is_needed = member.prefix == "" or member.name == "type" or member.name == "kind"
    if number == 0 and not is_needed then return layout.enums[member.enum][0] or "none" end
    return structs.label(tree, member.enum, number)
end

local function address(range)
    local is_ipv4 = range(0, 12):bytes():tohex():upper() == "00000000000000000000FFFF"
    return tostring(is_ipv4 and range(12):ipv4() or range:ipv6())
end

-- Shows a member that is no struct, as the field with this name or its own. Returns its value and its item. Numbers
-- with 8 bytes are a UInt64.
function structs.show_member(tree, member, range, name)
    local field = structs.fields[member.prefix .. (name or member.name)]
    if member.kind == "bytes" then return nil, tree:add(field, range) end
    if member.kind == "number" then
        return range:len() == 8 and range:le_uint64() or range:le_uint(), tree:add_le(field, range)
    end
    local value = member.enum and label_of_member(tree, member, range:le_uint())
        or member.name == "ip" and address(range) or text.escape(range:raw():match("^[^%z]*"))
    return value, tree:add(field, range, value)
end

-- A number as its field shows it.
function structs.format(name, range)
    return HEXADECIMAL[name] and "0x" .. range:le_uint64():tohex() or tostring(range:le_uint64())
end

function structs.is_zero(range)
    return not range:raw():find("[^%z]")
end

-- Shows a struct in a subtree. show_rest(subtree, values), if given, shows what follows it, and may return a summary.
function structs.show_nested(span, tree, struct, label, show_rest)
    local start, subtree = span.at, span:open(tree, label)
    local values = structs.show(span, subtree, struct)
    local summary = show_rest and show_rest(subtree, values)
    if summary then subtree:append_text(": " .. summary) end
    span:close(subtree, start)
    return values
end

-- Elements that are all zero are unused.
local function show_array(span, tree, member)
    for at = 0, member.count - 1 do
        local element = span:split(math.floor(member.size / member.count), member.name)
        local is_unused = element:is_captured() and not element:bytes():find("[^%z]")
        if not is_unused and layout.structs[member.type] then
            structs.show_nested(element, tree, member.type, ("%s[%d]"):format(member.name, at))
        elseif not is_unused then
            structs.show_member(tree, member, element:take(element:left()))
        end
    end
end

-- Shows the members of a struct, and returns their values by name. They also go into `values`, if that is given, so a
-- fault does not lose them. The caller has already read a member `head`. special[NAME](range, member, values) replaces
-- show_member().
function structs.show(span, tree, struct, special, values)
    values = values or {}
    for _, member in ipairs(layout.structs[struct]) do
        local name, is_struct = member.name, layout.structs[member.type]
        if member.count and (is_struct or member.kind == "number") then
            show_array(span, tree, member)
        elseif is_struct then
            values[name] = name ~= "head" and structs.show_nested(span, tree, member.type, name) or nil
        elseif not member.kind then
            span:split(member.size, name)
        elseif special and special[name] then
            values[name] = special[name](span:take(member.size, name), member, values)
        else
            values[name] = structs.show_member(tree, member, span:take(member.size, name))
        end
    end
    return values
end

local flag = structs.field("flag", "text")

-- Shows a member with flags. `known` has pairs of a bit and its label. Returns the labels that are
-- set, as a table that is both a list and a set.
function structs.show_flags(tree, member, range, known)
    local bits, item = structs.show_member(tree, member, range)
    local set = {}
    for _, one in ipairs(known or {}) do
        if bits % (2 * one[1]) >= one[1] then
            set[#set + 1], set[one[2]] = one[2], true
            item:add(flag, range, one[2])
        end
    end
    if #set > 0 then item:append_text(" (" .. table.concat(set, ", ") .. ")") end
    return set
end

return structs
