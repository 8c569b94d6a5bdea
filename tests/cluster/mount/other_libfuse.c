// Loaded before libfuse, this makes it behave like another version of it. With -DFLAGS=N its reply to INIT differs in those flags.
// With -DLACKS_MAX_READ it does not know that option.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>

#ifdef FLAGS
typedef ssize_t (*Hook)(int, struct iovec*, int, void*);
static Hook hooks[5], writeReply;  // struct fuse_custom_io, which begins with writev

static ssize_t writeOtherReply(int fd, struct iovec* pieces, int count, void* user) {
  static int replies;
  if (replies++ == 0) ((struct fuse_init_out*)pieces[1].iov_base)->flags ^= FLAGS;
  return writeReply(fd, pieces, count, user);
}

static const Hook* wrap(const Hook* theirs) {
  writeReply = theirs[0];
  hooks[0] = writeOtherReply;
  hooks[1] = theirs[1];
  return hooks;
}

int fuse_session_custom_io(void* session, const Hook* io, int fd) {
  int (*next)(void*, const Hook*, int) = dlsym(RTLD_NEXT, __func__);
  return next(session, wrap(io), fd);
}

int fuse_session_custom_io_317(void* session, const Hook* io, size_t bytes, int fd) {
  int (*next)(void*, const Hook*, size_t, int) = dlsym(RTLD_NEXT, __func__);
  return next(session, wrap(io), bytes, fd);
}
#endif

#ifdef LACKS_MAX_READ
int fuse_opt_add_arg(void* arguments, const char* word) {
  int (*next)(void*, const char*) = dlsym(RTLD_NEXT, __func__);
  return next(arguments, strstr(word, "-omax_read=") == word ? "-ounknown" : word);
}
#endif
