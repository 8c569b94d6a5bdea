// GnuTLS against OpenSSL: mutual TLS 1.3 with Ed25519, X25519 and AES-128-GCM, both ends in one thread, through memory.
// Run by secure.sh:  tls_libraries CERTIFICATE KEY

#include <errno.h>
#include <gnutls/gnutls.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { kRecord = 16 << 10, kRecords = 1 << 16, kHandshakes = 200 };
static char record[kRecord];

static void require(int ok) {
  if (!ok) abort();
}

static double cpuSeconds(void) {
  return (double)clock() / CLOCKS_PER_SEC;
}

struct Queue {
  char bytes[4 * kRecord];
  size_t from, to;
};

static ssize_t push(void* pointer, const void* data, size_t size) {
  struct Queue* queue = pointer;
  if (queue->from == queue->to) queue->from = queue->to = 0;
  memcpy(queue->bytes + queue->to, data, size);
  queue->to += size;
  return (ssize_t)size;
}

static ssize_t pull(void* pointer, void* data, size_t size) {
  struct Queue* queue = pointer;
  if (size > queue->to - queue->from) size = queue->to - queue->from;
  memcpy(data, queue->bytes + queue->from, size);
  queue->from += size;
  errno = EAGAIN;
  return size == 0 ? -1 : (ssize_t)size;
}

static void withGnutls(char** files, int connections, int records) {
  gnutls_certificate_credentials_t own;
  gnutls_certificate_allocate_credentials(&own);
  require(gnutls_certificate_set_x509_key_file(own, files[0], files[1], GNUTLS_X509_FMT_PEM) >= 0);
  while (connections-- > 0) {
    static struct Queue queues[2];
    gnutls_session_t ends[2];
    for (int i = 0; i < 2; ++i) {
      gnutls_init(&ends[i], (i ? GNUTLS_SERVER : GNUTLS_CLIENT) | GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS);
      gnutls_priority_set_direct(
          ends[i], "NONE:+VERS-TLS1.3:+AES-128-GCM:+AEAD:+GROUP-X25519:+SIGN-EDDSA-ED25519:+CTYPE-X509", NULL);
      gnutls_credentials_set(ends[i], GNUTLS_CRD_CERTIFICATE, own);
      gnutls_handshake_set_timeout(ends[i], 0);
      gnutls_transport_set_ptr2(ends[i], &queues[i], &queues[!i]);
      gnutls_transport_set_push_function(ends[i], push);
      gnutls_transport_set_pull_function(ends[i], pull);
    }
    gnutls_certificate_server_set_request(ends[1], GNUTLS_CERT_REQUIRE);
    for (int step = 0; step < 4; ++step) {
      require(gnutls_handshake(ends[step % 2]) == (step < 2 ? GNUTLS_E_AGAIN : 0));
    }
    for (int i = 0; i < records; ++i) {
      require(gnutls_record_send(ends[0], record, kRecord) == kRecord);
      require(gnutls_record_recv(ends[1], record, kRecord) == kRecord);
    }
    for (int i = 0; i < 2; ++i) gnutls_deinit(ends[i]);
  }
}

static int acceptAny(X509_STORE_CTX* store, void* unused) {
  return 1;  // GnuTLS does not verify the chain here either
}

static void withOpenssl(char** files, int connections, int records) {
  SSL_CTX* own = SSL_CTX_new(TLS_method());
  require(SSL_CTX_use_certificate_file(own, files[0], SSL_FILETYPE_PEM) &&
          SSL_CTX_use_PrivateKey_file(own, files[1], SSL_FILETYPE_PEM));
  SSL_CTX_set_ciphersuites(own, "TLS_AES_128_GCM_SHA256");
  SSL_CTX_set_num_tickets(own, 0);
  SSL_CTX_set_verify(own, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
  SSL_CTX_set_cert_verify_callback(own, acceptAny, NULL);
  while (connections-- > 0) {
    SSL* ends[2] = {SSL_new(own), SSL_new(own)};
    BIO* pair[2];
    BIO_new_bio_pair(&pair[0], 4 * kRecord, &pair[1], 4 * kRecord);
    for (int i = 0; i < 2; ++i) SSL_set_bio(ends[i], pair[i], pair[i]);
    SSL_set_connect_state(ends[0]);
    SSL_set_accept_state(ends[1]);
    for (int step = 0; step < 4; ++step) require(SSL_do_handshake(ends[step % 2]) == (step < 2 ? -1 : 1));
    for (int i = 0; i < records; ++i) {
      require(SSL_write(ends[0], record, kRecord) == kRecord);
      require(SSL_read(ends[1], record, kRecord) == kRecord);
    }
    for (int i = 0; i < 2; ++i) SSL_free(ends[i]);
  }
}

static void measure(const char* name, void (*run)(char**, int, int), char** files) {
  double began = cpuSeconds();
  run(files, kHandshakes, 0);
  double shaken = cpuSeconds();
  run(files, 1, kRecords);
  printf("%s: %.2f ms per handshake, %.2f s per GiB\n", name, (shaken - began) * 1000 / kHandshakes,
         cpuSeconds() - shaken);
}

int main(int argc, char** argv) {
  require(argc == 3);
  for (int round = 0; round < 3; ++round) {
    measure("GnuTLS", withGnutls, argv + 1);
    measure("OpenSSL", withOpenssl, argv + 1);
  }
}
