// Reads the DER of private keys without leaving copies on the heap. See private_key.h.
#include "private_key.h"

#include <endian.h>
#include <string.h>

#include "undumped.h"

enum der_tag {
    DER_INTEGER = 0x02,
    DER_BITS = 0x03,
    DER_OCTETS = 0x04,
    DER_OID = 0x06,
    DER_SEQUENCE = 0x30,
    DER_CURVE = 0xa0,
    DER_PUBLIC_KEY = 0xa1,
};

struct der {
    const uint8_t *bytes;
    size_t length;
};

// Moves the content of the next element to `content`. False: it has another tag, or is cut off.
static bool der_take(struct der *from, enum der_tag tag, struct der *content) {
    if (from->length < 2 || from->bytes[0] != tag) return false;
    size_t head = 2, length = from->bytes[1];
    if (length >= 0x80) {
        head += length - 0x80;
        if (head < 3 || head > 4 || head > from->length) return false;
        length = head == 3 ? from->bytes[2] : (size_t)from->bytes[2] << 8 | from->bytes[3];
    }
    if (length > from->length - head) return false;
    *content = (struct der){from->bytes + head, length};
    *from = (struct der){from->bytes + head + length, from->length - head - length};
    return true;
}

// Whether the next element is this object identifier, which `from` then loses.
static bool der_take_oid(struct der *from, const char *oid, size_t length) {
    struct der rest = *from, found;
    if (!der_take(&rest, DER_OID, &found) || found.length != length ||
        memcmp(found.bytes, oid, length) != 0)
        return false;
    *from = rest;
    return true;
}
#define DER_TAKE_OID(from, literal) der_take_oid(from, literal, sizeof literal - 1)

// ---------------------------------------------------------------- numbers

struct key_parameters {
    OSSL_PARAM list[9]; // those of RSA, and the end
    uint32_t count;
    uint8_t *room; // for the numbers in the machine's byte order. It is as long as the DER
};

static void parameters_add(struct key_parameters *all, const char *name, unsigned type,
                           const void *bytes, size_t length) {
    all->list[all->count++] =
        (OSSL_PARAM){name, type, (void *)(uintptr_t)bytes, length, OSSL_PARAM_UNMODIFIED};
}

static void parameters_add_number(struct key_parameters *all, const char *name, struct der number) {
    for (size_t i = 0; i < number.length; i++)
        all->room[BYTE_ORDER == BIG_ENDIAN ? i : number.length - 1 - i] = number.bytes[i];
    parameters_add(all, name, OSSL_PARAM_UNSIGNED_INTEGER, all->room, number.length);
    all->room += number.length;
}

// ---------------------------------------------------------------- kinds
// These fill in the parameters, and return OpenSSL's name of the kind. NULL: OpenSSL must decode.

static const char *read_rsa_key(struct der fields, struct key_parameters *all) {
    static const char *const names[] = {"n",
                                        "e",
                                        "d",
                                        "rsa-factor1",
                                        "rsa-factor2",
                                        "rsa-exponent1",
                                        "rsa-exponent2",
                                        "rsa-coefficient1"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct der number;
        if (!der_take(&fields, DER_INTEGER, &number)) return NULL;
        parameters_add_number(all, names[i], number);
    }
    return fields.length == 0 ? "RSA" : NULL;
}

// `curve` is empty unless PKCS#8 has named it.
static const char *read_ec_key(struct der fields, struct der curve, struct key_parameters *all) {
    struct der secret, wrapped, point;
    if (!der_take(&fields, DER_OCTETS, &secret)) return NULL;
    (void)der_take(&fields, DER_CURVE, &curve);
    const char *group = DER_TAKE_OID(&curve, "\x2a\x86\x48\xce\x3d\x03\x01\x07") ? "prime256v1"
                        : DER_TAKE_OID(&curve, "\x2b\x81\x04\x00\x22")           ? "secp384r1"
                        : DER_TAKE_OID(&curve, "\x2b\x81\x04\x00\x23")           ? "secp521r1"
                                                                                 : NULL;
    if (group == NULL || !der_take(&fields, DER_PUBLIC_KEY, &wrapped) ||
        !der_take(&wrapped, DER_BITS, &point) || point.length < 2)
        return NULL;
    parameters_add(all, "group", OSSL_PARAM_UTF8_STRING, group, strlen(group));
    parameters_add(all, "pub", OSSL_PARAM_OCTET_STRING, point.bytes + 1, point.length - 1);
    parameters_add_number(all, "priv", secret);
    return "EC";
}

// Each form is a sequence that begins with a version.
static bool open_key_fields(struct der key, struct der *fields) {
    return der_take(&key, DER_SEQUENCE, fields) && der_take(fields, DER_INTEGER, &key);
}

static const char *read_pkcs8_key(struct der algorithm, struct der key,
                                  struct key_parameters *all) {
    struct der inner;
    if (DER_TAKE_OID(&algorithm, "\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01"))
        return open_key_fields(key, &inner) ? read_rsa_key(inner, all) : NULL;
    if (DER_TAKE_OID(&algorithm, "\x2a\x86\x48\xce\x3d\x02\x01"))
        return open_key_fields(key, &inner) ? read_ec_key(inner, algorithm, all) : NULL;
    if (!der_take(&key, DER_OCTETS, &inner)) return NULL;
    parameters_add(all, "priv", OSSL_PARAM_OCTET_STRING, inner.bytes, inner.length);
    return DER_TAKE_OID(&algorithm, "\x2b\x65\x70")   ? "ED25519"
           : DER_TAKE_OID(&algorithm, "\x2b\x65\x71") ? "ED448"
                                                      : NULL;
}

static const char *read_any_key(struct der der, struct key_parameters *all) {
    struct der fields, algorithm, key;
    if (!open_key_fields(der, &fields) || fields.length == 0) return NULL;
    if (der_take(&fields, DER_SEQUENCE, &algorithm))
        return der_take(&fields, DER_OCTETS, &key) ? read_pkcs8_key(algorithm, key, all) : NULL;
    return fields.bytes[0] == DER_INTEGER ? read_rsa_key(fields, all)
                                          : read_ec_key(fields, (struct der){}, all);
}

EVP_PKEY *private_key_decode(const uint8_t *der, size_t length) {
    uint8_t *room = undumped_alloc(length);
    if (room == NULL) return NULL;
    struct key_parameters all = {.room = room};
    const char *kind = read_any_key((struct der){der, length}, &all);
    EVP_PKEY *key = kind == NULL ? openssl.d2i_AutoPrivateKey(NULL, &der, (long)length) : NULL;
    EVP_PKEY_CTX *context =
        kind != NULL ? openssl.EVP_PKEY_CTX_new_from_name(NULL, kind, NULL) : NULL;
    if (context != NULL && openssl.EVP_PKEY_fromdata_init(context) == 1 &&
        openssl.EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, all.list) != 1) {
        openssl.EVP_PKEY_free(key);
        key = NULL;
    }
    openssl.EVP_PKEY_CTX_free(context);
    undumped_free(room, length);
    return key;
}
