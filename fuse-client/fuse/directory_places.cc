#include "fuse-client/fuse/directory_places.h"

#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

uint64_t DirectoryPlaces::nodeOf(InodeId directory) const {
  auto other = renumbered_.find(directory.value);
  return other == renumbered_.end() ? directory.value : other->second.newest;
}

std::vector<uint64_t> DirectoryPlaces::laterNodesOf(InodeId directory) const {
  auto numbers = renumbered_.find(directory.value);
  if (numbers == renumbered_.end()) return {};
  auto count = numbers->second.known - records_.count(directory.value);
  std::vector<uint64_t> nodes;
  // Downwards from the newest, since the numbers only grow, until they wrap around.
  auto node = numbers->second.newest;
  do {
    if (node != directory.value && records_.contains(node)) nodes.push_back(node);
    node -= uint64_t(1) << kNodeInodeBits;
  } while (nodes.size() < count && node != numbers->second.newest);
  return nodes;
}

bool DirectoryPlaces::hasMoved(InodeId directory, const Place& place) const {
  auto known = records_.find(nodeOf(directory));
  return known != records_.end() && known->second.place.first != 0 && known->second.place != place;
}

uint64_t DirectoryPlaces::nodeAt(InodeId directory, const Place& place) {
  if (hasMoved(directory, place)) renumber(directory);
  return nodeOf(directory);
}

const DirectoryPlaces::Place* DirectoryPlaces::placeOf(uint64_t node) const {
  auto known = records_.find(node);
  return known == records_.end() ? nullptr : &known->second.place;
}

uint64_t DirectoryPlaces::nodeIn(const Place& place) const {
  auto there = nodes_.find(place);
  return there == nodes_.end() ? 0 : there->second;
}

std::vector<uint64_t> DirectoryPlaces::nodes() const {
  std::vector<uint64_t> all;
  all.reserve(records_.size());
  for (const auto& [node, record] : records_) all.push_back(node);
  return all;
}

void DirectoryPlaces::prefer(uint64_t node) {
  auto directory = inodeOfNode(node);
  if (node != nodeOf(directory)) tellBy(directory, node);
}

void DirectoryPlaces::reached(uint64_t node) {
  prefer(node);
  answered(node);
  changed(node);
}

void DirectoryPlaces::renamed(const Place& source, const Place& target, bool exchanged) {
  auto moved = nodes_.find(source);
  auto other = nodes_.find(target);
  kj::Maybe<uint64_t> first, second;
  if (moved != nodes_.end()) first = moved->second;
  if (exchanged && other != nodes_.end()) second = other->second;
  KJ_IF_MAYBE(node, first) put(*node, records_[*node], target);
  KJ_IF_MAYBE(node, second) put(*node, records_[*node], source);
}

void DirectoryPlaces::forgot(uint64_t node, uint64_t lookups) {
  auto known = records_.find(node);
  if (known == records_.end()) return;
  auto& record = known->second;
  record.lookups -= kj::min(lookups, record.lookups);
  if (record.lookups > 0) return changed(node);
  leave(node, record.place);
  records_.erase(known);
  recorder_.erase(RecordKind::DIRECTORY, node);
  auto numbers = renumbered_.find(inodeOfNode(node).value);
  if (numbers == renumbered_.end() || --numbers->second.known > 0) return;
  recorder_.erase(RecordKind::NEWEST_NODE, numbers->first);
  renumbered_.erase(numbers);
}

void DirectoryPlaces::renumber(InodeId directory) {
  // To one that the kernel does not know.
  uint64_t node = nodeOf(directory);
  while (records_.count(node) != 0 || node >> kNodeInodeBits >= kFirstStandInNumber)
    node += uint64_t(1) << kNodeInodeBits;
  tellBy(directory, node);
}

void DirectoryPlaces::tellBy(InodeId directory, uint64_t node) {
  // Without an entry there is no other node than the first.
  auto known = static_cast<uint32_t>(records_.count(directory.value));
  renumbered_.try_emplace(directory.value, Numbers{node, known}).first->second.newest = node;
  recorder_.put<schema::FuseState::Lookups>(RecordKind::NEWEST_NODE, directory.value,
                                            [node](auto to) { to.setNode(node); });
}

DirectoryPlaces::Record& DirectoryPlaces::answered(uint64_t node) {
  auto [at, isNew] = records_.try_emplace(node);
  if (isNew) {
    auto numbers = renumbered_.find(inodeOfNode(node).value);
    if (numbers != renumbered_.end()) ++numbers->second.known;
  }
  ++at->second.lookups;
  return at->second;
}

void DirectoryPlaces::told(uint64_t node, const Place& place) {
  put(node, answered(node), place);
}

void DirectoryPlaces::put(uint64_t node, Record& record, const Place& place) {
  if (record.place != place) leave(node, record.place);
  auto previous = std::exchange(nodes_[place], node);
  record.place = place;
  if (previous != node && records_.contains(previous)) changed(previous);
  changed(node);
}

void DirectoryPlaces::leave(uint64_t node, const Place& place) {
  auto there = nodes_.find(place);
  if (there != nodes_.end() && there->second == node) nodes_.erase(there);
}

void DirectoryPlaces::changed(uint64_t node) {
  recorder_.put<schema::FuseState::Directory>(RecordKind::DIRECTORY, node,
                                              [&](auto to) { save(node, to); });
}

void DirectoryPlaces::save(uint64_t node, schema::FuseState::Directory::Builder to) const {
  auto& record = records_.at(node);
  auto owner = nodes_.find(record.place);
  to.setNode(node);
  to.setLookups(record.lookups);
  to.setParent(record.place.first);
  to.setName(dataOf(record.place.second));
  to.setOwnsPlace(owner != nodes_.end() && owner->second == node);
}

void DirectoryPlaces::save(schema::FuseState::Builder to) const {
  fillList(to.initDirectories(records_.size()), records_,
           [this](auto saved, auto& entry) { save(entry.first, saved); });
  auto newest = to.initNewestNodes(renumbered_.size());
  for (uint32_t i = 0; auto& entry : renumbered_) newest.set(i++, entry.second.newest);
}

void DirectoryPlaces::restore(schema::FuseState::Reader from) {
  for (auto node : from.getNewestNodes()) tellBy(inodeOfNode(node), node);
  for (auto saved : from.getDirectories()) {
    auto& record = answered(saved.getNode());
    record = {{saved.getParent(), textOf(saved.getName())}, saved.getLookups()};
    if (saved.getOwnsPlace()) nodes_[record.place] = saved.getNode();
    changed(saved.getNode());
  }
}

}  // namespace dfs
