#pragma once
#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#if OPENSSL_VERSION_NUMBER < 0x30000000L
#error "OpenSSL 3.0 or later is needed: install libssl-dev of Debian 12, Ubuntu 22.04 or later"
#endif

// Much of OpenSSL's interface is macros, which Swift does not see: one function each.

static inline int suanpan_error_library(unsigned long error) { return ERR_GET_LIB(error); }
static inline int suanpan_error_reason(unsigned long error) { return ERR_GET_REASON(error); }

/// TLS 1.3 and nothing else; 1 if OpenSSL agreed.
static inline int suanpan_context_only_tls13(SSL_CTX *context) {
    return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION)
        && SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION);
}

/// A retried write may come from another address: what waits is kept by offset, not by pointer. A quiet connection gives
/// back its buffers, which are 34 KB. A side sends only its own certificate: the other has the authority's.
static inline void suanpan_context_set_modes(SSL_CTX *context) {
    SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
}

static inline void suanpan_keep_buffers(SSL *ssl) { SSL_clear_mode(ssl, SSL_MODE_RELEASE_BUFFERS); }

/// Frees what the peer's certificates contain. They have done their work when the handshake is over, and OpenSSL would
/// keep 8 KB of them for each quiet connection. Its pointer to the first certificate stays valid. An empty certificate
/// remains there, with this side's key, which is in memory anyway.
static inline void suanpan_forget_certificates(SSL *ssl) {
    STACK_OF(X509) *others = SSL_get_peer_cert_chain(ssl);
    X509 *certificate = SSL_get0_peer_certificate(ssl);
    EVP_PKEY *key = SSL_get_privatekey(ssl);
    X509_NAME *nobody = X509_NAME_new();
    if (certificate && key && nobody) {
        X509_set_pubkey(certificate, key);
        X509_set_subject_name(certificate, nobody);
        X509_set_issuer_name(certificate, nobody);
        while (X509_get_ext_count(certificate) > 0) X509_EXTENSION_free(X509_delete_ext(certificate, 0));
    }
    X509_NAME_free(nobody);
    // On the side of a client, the first certificate is also among the others.
    while (sk_X509_num(others) > 0) X509_free(sk_X509_pop(others));
}

static inline int suanpan_context_set_groups(SSL_CTX *context, const char *list) {
    return (int)SSL_CTX_set1_groups_list(context, list);
}

static inline int suanpan_context_add_chain(SSL_CTX *context, X509 *certificate) {
    return (int)SSL_CTX_add1_chain_cert(context, certificate);
}

/// A time in a certificate, in seconds since 1970.
static inline time_t suanpan_seconds(const ASN1_TIME *time) {
    struct tm parts;
    return ASN1_TIME_to_tm(time, &parts) ? timegm(&parts) : 0;
}

static inline EVP_PKEY *suanpan_make_p256_key(void) { return EVP_EC_gen("P-256"); }

/// A random positive serial number of 127 bits; 1 on success.
static inline int suanpan_set_random_serial(X509 *certificate) {
    unsigned char bytes[16];
    if (RAND_bytes(bytes, sizeof bytes) != 1) return 0;
    bytes[0] = (unsigned char)((bytes[0] & 0x7F) | 0x40);
    BIGNUM *number = BN_bin2bn(bytes, sizeof bytes, NULL);
    if (!number) return 0;
    int done = BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;
    BN_free(number);
    return done;
}

/// Adds an extension from OpenSSL's text form; 1 on success.
static inline int suanpan_add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    if (!extension) return 0;
    int done = X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
    return done;
}

/// Appends a URI to a list of alternative names; 1 on success.
static inline int suanpan_names_add_uri(GENERAL_NAMES *names, const char *uri, int count) {
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_IA5STRING *text = ASN1_IA5STRING_new();
    if (!name || !text || !ASN1_STRING_set(text, uri, count)) {
        GENERAL_NAME_free(name);
        ASN1_IA5STRING_free(text);
        return 0;
    }
    GENERAL_NAME_set0_value(name, GEN_URI, text);
    if (sk_GENERAL_NAME_push(names, name) <= 0) {
        GENERAL_NAME_free(name);
        return 0;
    }
    return 1;
}

static inline int suanpan_names_count(const GENERAL_NAMES *names) { return sk_GENERAL_NAME_num(names); }

/// The bytes of name `index` if it is a URI, else NULL.
static inline const unsigned char *suanpan_names_uri(const GENERAL_NAMES *names, int index, int *count) {
    const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, index);
    if (!name || name->type != GEN_URI) return NULL;
    *count = ASN1_STRING_length(name->d.uniformResourceIdentifier);
    return ASN1_STRING_get0_data(name->d.uniformResourceIdentifier);
}

// What is left of a peer's certificate when the certificate itself is forgotten, and revocation lists (CRLs).

/// The certificate at a place of the chain that OpenSSL has verified: 0 is the peer's own, and 1 its issuer's. The last
/// one belongs to an authority. It also stands for all places behind it. NULL before the handshake is over.
static inline X509 *suanpan_verified_certificate(const SSL *ssl, int place) {
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    int last = sk_X509_num(chain) - 1;
    return sk_X509_value(chain, place < last ? place : last);
}

/// The SHA-256 of a certificate's public key, in 32 bytes; 1 on success.
static inline int suanpan_key_digest(const X509 *certificate, unsigned char *digest) {
    return X509_pubkey_digest(certificate, EVP_sha256(), digest, NULL);
}

static inline const unsigned char *suanpan_serial(const X509 *certificate, int *count) {
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    *count = ASN1_STRING_length(serial);
    return ASN1_STRING_get0_data(serial);
}

/// Accepts a certificate although its authority has no revocation list, or only one of another time: its `nextUpdate`
/// has passed, or its `lastUpdate` lies ahead. If these were errors, nobody could connect any more as soon as somebody
/// forgets to make a new list, or a machine's clock is behind. What such a list revokes is revoked all the same.
static int suanpan_accept_without_new_list(int is_valid, X509_STORE_CTX *verification) {
    switch (X509_STORE_CTX_get_error(verification)) {
    case X509_V_ERR_UNABLE_TO_GET_CRL:
    case X509_V_ERR_CRL_HAS_EXPIRED:
    case X509_V_ERR_CRL_NOT_YET_VALID:
        X509_STORE_CTX_set_error(verification, X509_V_OK);
        return 1;
    default: return is_valid;
    }
}

/// From now on, the store's revocation lists count.
static inline void suanpan_store_use_lists(X509_STORE *store) {
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    X509_STORE_set_verify_cb(store, suanpan_accept_without_new_list);
}

/// Writes into a revocation list whose it is; 1 on success. Without the key of the issuer, OpenSSL would use the list
/// for every authority that has the same name.
static inline int suanpan_list_set_issuer(X509_CRL *list, X509 *issuer) {
    X509V3_CTX context;
    X509V3_set_ctx_nodb(&context);
    X509V3_set_ctx(&context, issuer, NULL, NULL, list, 0);
    X509_EXTENSION *key = X509V3_EXT_conf_nid(NULL, &context, NID_authority_key_identifier, "keyid:always");
    if (!key) return 0;
    // X.509 writes version 2 as the number 1.
    int done = X509_CRL_add_ext(list, key, -1) && X509_CRL_set_version(list, 1)
        && X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer));
    X509_EXTENSION_free(key);
    return done;
}

/// Adds a certificate to a revocation list; 1 on success.
static inline int suanpan_list_add(X509_CRL *list, X509 *certificate, time_t revoked_at) {
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *time = ASN1_TIME_set(NULL, revoked_at);
    int done = entry && time && X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(certificate))
        && X509_REVOKED_set_revocationDate(entry, time) && X509_CRL_add0_revoked(list, entry);
    ASN1_TIME_free(time);
    // After success, the list owns the entry.
    if (!done) X509_REVOKED_free(entry);
    return done;
}

/// Signs a revocation list, which is valid from `from` until its issuer's certificate ends; 1 on success. A newer list
/// has a higher number (RFC 5280 §5.2.3).
static inline int suanpan_list_sign(X509_CRL *list, X509 *issuer, EVP_PKEY *key, time_t from, uint64_t number) {
    ASN1_TIME *time = ASN1_TIME_set(NULL, from);
    ASN1_INTEGER *count = ASN1_INTEGER_new();
    int done = time && count && X509_CRL_set1_lastUpdate(list, time)
        && X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(issuer)) && ASN1_INTEGER_set_uint64(count, number)
        && X509_CRL_add1_ext_i2d(list, NID_crl_number, count, 0, X509V3_ADD_REPLACE) == 1
        && X509_CRL_sign(list, key, EVP_sha256()) > 0;
    ASN1_TIME_free(time);
    ASN1_INTEGER_free(count);
    return done;
}

/// The number of certificates in a revocation list; -1 if it has never had any.
static inline int suanpan_list_count(X509_CRL *list) { return sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list)); }

/// The serial number of a certificate in a revocation list.
static inline const unsigned char *suanpan_list_serial(X509_CRL *list, int place, int *count) {
    const X509_REVOKED *entry = sk_X509_REVOKED_value(X509_CRL_get_REVOKED(list), place);
    const ASN1_INTEGER *serial = X509_REVOKED_get0_serialNumber(entry);
    *count = ASN1_STRING_length(serial);
    return ASN1_STRING_get0_data(serial);
}

// A BIO over two windows of the caller's memory: ciphertext goes between OpenSSL and the socket's buffers directly.

typedef struct suanpan_transport {
    const unsigned char *in;
    size_t in_left;
    unsigned char *out;
    size_t out_left;
    /// How often the other side has changed its keys.
    uint64_t key_updates;
} suanpan_transport;

static void suanpan_count_key_updates(
    int is_sent, int version, int type, const void *bytes, size_t count, SSL *ssl, void *transport
) {
    (void)version, (void)ssl;
    if (!is_sent && type == SSL3_RT_HANDSHAKE && count > 0 && *(const unsigned char *)bytes == SSL3_MT_KEY_UPDATE)
        ((suanpan_transport *)transport)->key_updates++;
}

static int suanpan_transport_read(BIO *bio, char *to, size_t wanted, size_t *got) {
    suanpan_transport *transport = (suanpan_transport *)BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    size_t count = wanted < transport->in_left ? wanted : transport->in_left;
    *got = count;
    if (count == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, transport->in, count);
    transport->in += count;
    transport->in_left -= count;
    return 1;
}

static int suanpan_transport_write(BIO *bio, const char *from, size_t wanted, size_t *done) {
    suanpan_transport *transport = (suanpan_transport *)BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    size_t count = wanted < transport->out_left ? wanted : transport->out_left;
    *done = count;
    if (count == 0) {
        BIO_set_retry_write(bio);
        return 0;
    }
    memcpy(transport->out, from, count);
    transport->out += count;
    transport->out_left -= count;
    return 1;
}

static long suanpan_transport_control(BIO *bio, int command, long number, void *pointer) {
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/// Made once a process; NULL if out of memory.
static inline BIO_METHOD *suanpan_transport_method(void) {
    BIO_METHOD *method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "memory windows");
    if (!method) return NULL;
    BIO_meth_set_read_ex(method, suanpan_transport_read);
    BIO_meth_set_write_ex(method, suanpan_transport_write);
    BIO_meth_set_ctrl(method, suanpan_transport_control);
    return method;
}

/// Gives `ssl` a BIO over `transport`, which must outlive it; 1 on success.
static inline int suanpan_attach_transport(SSL *ssl, BIO_METHOD *method, suanpan_transport *transport) {
    BIO *bio = BIO_new(method);
    if (!bio) return 0;
    BIO_set_data(bio, transport);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    SSL_set_msg_callback(ssl, suanpan_count_key_updates);
    SSL_set_msg_callback_arg(ssl, transport);
    return 1;
}

// SHA-256 with its state on the stack. The EVP functions allocate, and cost several times the digest of a short text.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
static inline SHA256_CTX suanpan_sha256_begin(const void *start, size_t count) {
    SHA256_CTX state;
    SHA256_Init(&state);
    SHA256_Update(&state, start, count);
    return state;
}

static inline void suanpan_sha256_end(SHA256_CTX state, const void *rest, size_t count, void *digest) {
    SHA256_Update(&state, rest, count);
    SHA256_Final(digest, &state);
}
#pragma clang diagnostic pop
