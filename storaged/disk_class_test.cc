#include "storaged/disk_class.h"

#include <gtest/gtest.h>
#include <sys/sysmacros.h>

#include <fstream>
#include <map>

namespace dfs {
namespace {

class DiskClass : public testing::Test {
  // A sysfs tree with the hard disk sda and the SSDs nvme0n1 and nvme1n1.
 protected:
  DiskClass() {
    std::string name = testing::TempDir() + "dfs-sysfs.XXXXXX";
    devices.sysfs = mkdtemp(name.data());
    devices.deviceHolding = [this](const std::string& file) { return holders.at(file); };
    std::filesystem::create_directories(devices.sysfs / "dev/block");
    disk("sda", "1");
    disk("nvme0n1", "0");
    disk("nvme1n1", "0");
  }
  ~DiskClass() override { std::filesystem::remove_all(devices.sysfs); }

  void write(const std::string& file, const std::string& value) {
    auto path = devices.sysfs / "devices" / file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << value << "\n";
  }
  void link(const std::string& directory, const std::vector<std::string>& members) {
    std::filesystem::create_directories(devices.sysfs / directory);
    for (std::filesystem::path member : members) {
      std::filesystem::create_symlink(devices.sysfs / "devices" / member,
                                      devices.sysfs / directory / member.filename());
    }
  }
  void number(const std::string& device) {
    auto next = numbers.size();
    numbers[device] = makedev(259, next);
    std::filesystem::create_symlink("../../devices/" + device,
                                    devices.sysfs / ("dev/block/259:" + std::to_string(next)));
  }
  void disk(const std::string& name, const std::string& rotational,
            const std::vector<std::string>& slaves = {}) {
    write(name + "/queue/rotational", rotational);
    link("devices/" + name + "/slaves", slaves);
    number(name);
  }
  void partition(const std::string& path) {
    write(path + "/partition", "1");
    number(path);
  }
  void loop(const std::string& name, const std::string& file, dev_t holder) {
    disk(name, "0");
    write(name + "/loop/backing_file", file);
    holders[file] = holder;
  }
  StorageClass classOf(const std::string& device) { return devices.classOf(numbers.at(device)); }

  BlockDevices devices;
  std::map<std::string, dev_t> numbers, holders;
};

TEST_F(DiskClass, ADiskAndItsPartitionsGoByItsFlag) {
  partition("sda/sda1");
  partition("nvme0n1/nvme0n1p1");
  EXPECT_EQ(classOf("sda"), StorageClass::HDD);
  EXPECT_EQ(classOf("sda/sda1"), StorageClass::HDD);
  EXPECT_EQ(classOf("nvme0n1"), StorageClass::SSD);
  EXPECT_EQ(classOf("nvme0n1/nvme0n1p1"), StorageClass::SSD);
}

TEST_F(DiskClass, AStackedDeviceGoesByItsDisksAndNotByItsOwnFlag) {
  partition("sda/sda1");
  disk("md0", "1", {"nvme0n1", "nvme1n1"});
  partition("md0/md0p1");
  disk("dm-0", "1", {"md0/md0p1"});
  disk("dm-1", "0", {"dm-0", "sda/sda1"});
  disk("dm-2", "0", {"dm-1"});
  EXPECT_EQ(classOf("dm-0"), StorageClass::SSD);
  EXPECT_EQ(classOf("dm-2"), StorageClass::HDD);
}

TEST_F(DiskClass, AnUnknownMemberLeavesItOpenUnlessAnotherRotates) {
  disk("md0", "0", {"nvme0n1", "gone", "nvme1n1"});
  disk("md1", "0", {"gone", "sda"});
  EXPECT_EQ(classOf("md0"), StorageClass::ANY);
  EXPECT_EQ(classOf("md1"), StorageClass::HDD);
}

TEST_F(DiskClass, ALoopDeviceGoesByTheDiskOfItsFile) {
  loop("loop0", "/hard disk/image", numbers["sda"]);
  loop("loop1", "/fast/image", numbers["nvme0n1"]);
  loop("loop2", "/zfs/image", makedev(0, 40));
  loop("loop3", "/dev/nvme1n1", makedev(0, 5));
  loop("loop4", "/itself", 0);
  holders["/itself"] = numbers["loop4"];
  EXPECT_EQ(classOf("loop0"), StorageClass::HDD);
  EXPECT_EQ(classOf("loop1"), StorageClass::SSD);
  EXPECT_EQ(classOf("loop2"), StorageClass::ANY);
  EXPECT_EQ(classOf("loop3"), StorageClass::SSD);
  EXPECT_EQ(classOf("loop4"), StorageClass::ANY);
}

TEST_F(DiskClass, BtrfsGoesByAllItsDevices) {
  link("fs/btrfs/fast/devices", {"nvme0n1", "nvme1n1"});
  link("fs/btrfs/mixed/devices", {"nvme0n1", "sda"});
  EXPECT_EQ(devices.classOfBtrfs("fast"), StorageClass::SSD);
  EXPECT_EQ(devices.classOfBtrfs("mixed"), StorageClass::HDD);
  EXPECT_EQ(devices.classOfBtrfs("other"), StorageClass::ANY);
}

TEST_F(DiskClass, WithoutABlockDeviceItIsNotKnown) {
  EXPECT_EQ(devices.classOf(makedev(0, 23)), StorageClass::ANY);
  EXPECT_EQ(detectClass("/proc"), StorageClass::ANY);
  EXPECT_EQ(detectClass(devices.sysfs / "missing"), StorageClass::ANY);
}

}  // namespace
}  // namespace dfs
