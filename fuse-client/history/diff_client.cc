#include "fuse-client/history/diff_client.h"

#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

DiffPath diffPathOf(schema::DiffPage::Path::Reader r) {
  return {textOf(r.getTail()), InodeId(r.getAbove())};
}

DiffName diffNameOf(schema::DiffPage::Name::Reader r) {
  return {InodeId(r.getDirectory()), diffPathOf(r.getPath()), textOf(r.getName()),
          fromWire(r.getAttr()), textOf(r.getTarget())};
}

DiffEntry diffEntryOf(schema::DiffPage::Entry::Reader r) {
  return {.kind = r.getKind(),
          .from = r.hasFrom() ? std::optional(diffNameOf(r.getFrom())) : std::nullopt,
          .to = r.hasTo() ? std::optional(diffNameOf(r.getTo())) : std::nullopt,
          .renamed = r.getRenamed(),
          .first = r.getFirst(),
          .contents = r.getContents(),
          .attributes = r.getAttributes(),
          .walkFrom = r.getWalkFrom(),
          .walkTo = r.getWalkTo()};
}

}  // namespace

Task<Outcome<DiffPage>> askDiff(MetadataClient& metadata, DiffScope scope, DiffPart part,
                                InodeId ino, DiffCursor cursor) {
  auto make = [&](schema::Session::Client& session) {
    auto request = session.diffRequest();
    auto query = request.initQuery();
    query.setDirectory(scope.directory.value);
    query.setFrom(scope.from);
    query.setTo(scope.to);
    toWire(scope.caller, query.initCredentials());
    query.setPart(part);
    query.setIno(ino.value);
    query.initCursor().setMajor(cursor.major);
    query.getCursor().setMinor(cursor.minor);
    return request;
  };
  auto answer = co_await askChecked<schema::Session::DiffResults>(metadata, make);
  if (!answer.ok()) co_return answer.err();
  auto told = answer->getPage();
  DiffPage page;
  for (auto entry : told.getEntries()) page.entries.push_back(diffEntryOf(entry));
  for (auto index : told.getBlocks()) page.blocks.push_back(index);
  page.path = diffPathOf(told.getPath());
  if (told.hasNext()) page.next = {told.getNext().getMajor(), told.getNext().getMinor()};
  co_return kj::mv(page);
}

}  // namespace dfs
