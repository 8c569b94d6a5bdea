"""A person's way through the gateway's page, in Chromium: page.py URL TOKEN ROOT DFS. What it does is checked in a mount."""
import os
import shutil
import subprocess
import sys
import time
import zipfile
from pathlib import Path
from urllib.parse import quote

from selenium import webdriver
from selenium.common.exceptions import NoSuchElementException, StaleElementReferenceException, WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import WebDriverWait

URL, TOKEN, ROOT, DFS = sys.argv[1], sys.argv[2], Path(sys.argv[3]), sys.argv[4]
FOLDER, LOCAL, DOWNLOADS = ROOT / 'c/mount1/Projects', ROOT / 'local', ROOT / 'downloads'
ODD = '<img src=x> "a" & \'b\' %2F #?:*|\\ ü.txt'


class Browser(webdriver.Chrome):
    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which('chromium')
        for flag in ('headless', 'disable-gpu', 'disable-quic', 'no-first-run', 'disable-background-networking', 'disable-sync',
                     'disable-component-update', 'disable-dev-shm-usage', 'no-proxy-server', 'window-size=1200,800',
                     'host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', f'user-data-dir={ROOT}/browser'):
            options.add_argument('--' + flag)
        if os.geteuid() == 0:
            options.add_argument('--no-sandbox')
        options.set_capability('goog:loggingPrefs', {'browser': 'SEVERE'})
        super().__init__(service=Service(shutil.which('chromedriver')), options=options)
        self.tell('Browser.setDownloadBehavior', behavior='allow', downloadPath=str(DOWNLOADS))

    def tell(self, command, **parameters):
        self.execute_cdp_cmd(command, parameters)

    def until(self, holds):
        def look(_):
            try:
                return holds()
            except WebDriverException as error:
                # Chromium's other word for a stale element, while a page is being replaced.
                if 'does not belong to the document' not in str(error):
                    raise
                return False
        return WebDriverWait(self, 30, 0.05, (NoSuchElementException, StaleElementReferenceException)).until(look)

    def find(self, selector):
        return self.until(lambda: self.find_element(By.CSS_SELECTOR, selector))

    def shows(self, text, selector='#message'):
        self.until(lambda: text in self.find(selector).text)

    def press(self, selector):
        self.find(selector).click()

    def in_row(self, name, selector):
        self.press(f'tr[data-name="{quote(name, safe="")}"] {selector}')

    def answer(self, choice, name=None):
        if name:
            self.find('dialog input').send_keys(name)
        self.press(f'dialog button[value="{choice}"]')

    def names(self):
        return [one.text for one in self.find_elements(By.CSS_SELECTOR, 'tbody bdi')]

    def drop(self, *paths):
        data = {'items': [], 'files': [str(path) for path in paths], 'dragOperationsMask': 1}
        for step in ('dragEnter', 'dragOver', 'drop'):
            self.tell('Input.dispatchDragEvent', type=step, x=300, y=300, data=data)

    def look(self, name):
        """Nothing sticks out at a phone's width."""
        shots = os.environ.get('DFS_SHOTS')
        for form, width in (('phone', 360), ('wide', 1200)):
            self.tell('Emulation.setDeviceMetricsOverride', width=width, height=900, deviceScaleFactor=1, mobile=False)
            for scheme in ('dark', 'light') if shots else ():
                self.tell('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': scheme}])
                self.save_screenshot(f'{shots}/{name}-{form}-{scheme}.png')
            assert self.execute_script('const page = document.documentElement; return page.scrollWidth <= page.clientWidth'), name


def local(name, contents):
    path = LOCAL / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(contents)
    return path


def downloaded(b, name):
    """The files in that archive, which is then removed."""
    b.until(lambda: zipfile.is_zipfile(DOWNLOADS / name))
    with zipfile.ZipFile(DOWNLOADS / name) as archive:
        files = {one.filename: archive.read(one) for one in archive.infolist() if not one.is_dir()}
    (DOWNLOADS / name).unlink()
    return files


def logs_in_and_makes_a_folder(b):
    b.get(URL.replace('//', f'//nobody:{TOKEN}@'))
    b.shows('nobody', '.user')
    for said in ('Created Projects', 'already exists'):
        b.press('[data-do=folder]')
        b.answer('Create', 'Projects')
        b.shows(said)
    b.find('#filter [type=search]').send_keys('proj')
    b.shows('1 name matches', '#view')
    b.in_row('Projects', 'a')
    b.shows('This folder is empty', '#view')


def uploads_and_downloads(b):
    big = local('survey.bin', os.urandom(5_000_001))
    local('photos/2026/a.jpg', b'picture')
    os.utime(big, (10**9, 10**9))
    b.drop(big, LOCAL / 'photos', local(ODD, b'odd'), local('notes.txt', b'first'))
    b.shows('Uploaded 4 files')
    subprocess.run(['diff', '-r', LOCAL, FOLDER], check=True)
    assert b.names() == ['photos', ODD, 'notes.txt', 'survey.bin'], b.names()
    assert (FOLDER / big.name).stat().st_mtime == 10**9
    b.shows('nobody', '[data-name=photos] .owner')
    b.in_row(big.name, '[download]')
    b.until(lambda: (DOWNLOADS / big.name).exists() and (DOWNLOADS / big.name).read_bytes() == big.read_bytes())
    for _ in range(2):
        b.press('[data-sort=bytes] button')
    assert b.names()[1] == big.name


def puts_the_files_first_on_a_phone(b):
    b.refresh()
    b.tell('Emulation.setDeviceMetricsOverride', width=360, height=740, deviceScaleFactor=1, mobile=True)
    assert b.find('#listing').location['y'] < 300, b.find('#listing').location
    assert not b.find('#find').is_displayed()
    b.press('#more')
    assert b.find('#find').is_displayed()
    b.look('more')
    b.refresh()


def copies(b):
    for name in ('notes (copy).txt', 'notes (copy 2).txt'):
        b.in_row('notes.txt', '[data-do=copy]')
        b.until(lambda: b.find('dialog .primary').is_enabled())
        b.answer('Copy here')
        b.shows(name, '#view')
        assert (FOLDER / name).read_bytes() == b'first'
    for name in ('notes (copy).txt', 'notes (copy 2).txt'):
        (FOLDER / name).unlink()
    b.refresh()
    b.in_row('photos', 'input')
    b.press('[data-do=copySelected]')
    b.press('#folders button')
    b.until(lambda: 'Projects' in b.find('#folders').text and b.find('dialog .primary').is_enabled())
    b.answer('Copy here')
    b.shows('Copied photos')
    assert (FOLDER.parent / 'photos/2026/a.jpg').read_bytes() == b'picture'
    b.refresh()


def shows_progress_and_cancels(b):
    b.set_network_conditions(latency=0, download_throughput=10**8, upload_throughput=200_000)
    b.drop(local('slow.bin', bytes(10_000_000)))
    b.until(lambda: 0 < b.find('#uploads progress').get_property('position') < 1)
    b.look('files')
    b.press('#uploads button')
    b.shows('Uploaded 0 of 1')
    b.delete_network_conditions()
    assert not (FOLDER / 'slow.bin').exists()


def renames_odd_names(b):
    (FOLDER / os.fsdecode(b'raw.\n\xff')).write_bytes(b'raw')
    b.refresh()
    b.in_row(b'raw.\n\xff', '[data-do=rename]')
    b.look('rename')
    b.answer('Rename', 'bytes')  # what stands before the ending is selected
    b.shows('Renamed to bytes.\\x0a\\xff')
    assert (FOLDER / os.fsdecode(b'bytes.\n\xff')).exists()
    for name, said in (('notes', 'already exists'), ('<b>100%', 'Renamed to <b>100%.txt')):
        b.in_row(ODD, '[data-do=rename]')
        b.answer('Rename', name)
        b.shows(said)
    assert (FOLDER / '<b>100%.txt').read_bytes() == b'odd'


def renames_names_that_look_alike(b):
    # Both ends are edited. U+EFFF is shown like the byte 0xff, too.
    for name in (rb'\xff' + b'\xff', b'\xff' + rb'\x5c\x2d', '\uefff\uffffü'.encode(), rb'\xff'):
        (FOLDER / os.fsdecode(name)).touch()
        b.refresh()
        b.in_row(name, '[data-do=rename]')
        b.find('dialog input').send_keys(Keys.HOME, 'a', Keys.END, 'z', Keys.ENTER)
        b.shows('Renamed')
        (FOLDER / os.fsdecode(b'a' + name + b'z')).unlink()


def dismisses_a_long_error_on_a_phone(b):
    name = b'\x01' * 255
    paths = [FOLDER / os.fsdecode(one) for one in (name, name[1:])]
    for path in paths:
        path.touch()
    b.refresh()
    b.in_row(name, '[data-do=rename]')
    b.find('dialog input').send_keys(Keys.END, Keys.BACKSPACE * 4)
    b.answer('Rename')
    b.shows('already exists')
    b.tell('Emulation.setDeviceMetricsOverride', width=320, height=480, deviceScaleFactor=1, mobile=True)
    assert b.execute_script('return arguments[0].getBoundingClientRect().top > innerHeight / 3', b.find('#message'))
    b.press('#message button')
    assert b.find('#message').text == ''
    b.tell('Emulation.setDeviceMetricsOverride', width=1200, height=900, deviceScaleFactor=1, mobile=False)
    for path in paths:
        path.unlink()
    b.refresh()


def replaces_and_restores_a_version(b):
    b.find('#upload input').send_keys(str(local('notes.txt', b'second')))
    b.answer('Replace')
    b.shows('Uploaded 1 file')
    assert (FOLDER / 'notes.txt').read_bytes() == b'second'
    b.in_row('notes.txt', '[title=Versions]')
    b.press('.restore button')
    b.answer('Restore')
    b.shows('Restored')
    b.look('versions')
    assert (FOLDER / 'notes.txt').read_bytes() == b'first'


def deletes_and_restores(b):
    second = int(time.time()) + 1
    b.get(URL + '/Projects/')
    b.until(lambda: time.time() > second)
    for name in ('photos', '<b>100%.txt'):
        b.in_row(name, '[data-do=delete]')
        b.answer('Delete')
        b.shows('Deleted ' + name)
        assert not (FOLDER / name).exists()
    b.press('summary')
    b.execute_script('arguments[0].value = arguments[1]', b.find('#travel input'), time.strftime('%FT%T', time.localtime(second)))
    b.press('#travel button')
    b.shows('as it was', '.banner')
    b.shows('photos', '#view')
    b.look('past')
    b.press('a[href$="?deleted"]')
    b.shows('Deleted files', 'h1')
    b.look('deleted')
    b.press('[aria-label="Restore photos"]')
    b.shows('Restored')
    assert (FOLDER / 'photos/2026/a.jpg').read_bytes() == b'picture'


def finds_what_was_deleted_below(b):
    (FOLDER / 'photos/2026/a.jpg').unlink()
    b.get(URL + '/?deleted')
    b.press('[aria-label="Restore Projects/photos/2026/a.jpg"]')
    b.shows('Restored')
    assert (FOLDER / 'photos/2026/a.jpg').read_bytes() == b'picture'


def works_without_scripts(b):
    b.tell('Emulation.setScriptExecutionDisabled', value=True)
    b.get(URL + '/Projects/?deleted')
    b.press('[aria-label="Restore <b>100%.txt"]')
    b.shows('<b>100%.txt', '#listing')
    assert not b.find('[data-do=folder]').is_displayed()
    b.in_row('photos', 'a')
    b.shows('photos', '.crumbs')
    b.find('#upload input').send_keys(str(local('plain.txt', b'plain')))
    b.press('#upload button')
    b.shows('plain.txt', '#listing')
    b.look('no-scripts')
    b.find('#filter [type=search]').send_keys('PLAIN', Keys.ENTER)
    b.shows('1 name matches', '#view')
    b.in_row('plain.txt', 'input')
    b.press('#selection button')
    assert downloaded(b, 'photos.zip') == {'photos/plain.txt': b'plain'}
    b.tell('Emulation.setScriptExecutionDisabled', value=False)


def pages_through_a_large_folder(b):
    (FOLDER / 'many').mkdir()
    for i in range(1, 1011):
        (FOLDER / f'many/photo {i}').write_bytes(b'largest' if i == 1005 else b'')
    b.get(URL + '/Projects/many/')
    b.shows('1 to 1000 of 1010', '.pages')
    b.press('[rel=next]')
    b.shows('1001 to 1010', '.pages')
    assert b.names() == [f'photo {i}' for i in range(1001, 1011)], b.names()
    b.look('pages')
    for order in ('none', 'ascending'):
        b.press(f'[data-sort=bytes][aria-sort={order}] a')
    b.shows('photo 1005', 'tbody bdi')


def filters_and_selects(b):
    many = FOLDER / 'many'
    shutil.chown(many, 'nobody')
    b.get(URL + '/Projects/many/?filter=PHOTO+10')
    b.shows('22 names match', '#view')
    b.in_row('photo 10', 'input')
    b.find('#filter [type=search]').send_keys(Keys.END, '0')
    b.shows('11 names match', '#view')
    b.shows('Select all', '#selected')
    b.in_row('photo 1006', 'input')
    webdriver.ActionChains(b).key_down(Keys.SHIFT).click(b.find('[aria-label="Select photo 1004"]')).key_up(Keys.SHIFT).perform()
    b.shows('3 selected', '#selected')
    b.look('selection')
    b.press('#selection button')
    assert downloaded(b, 'many.zip') == {'many/photo 1004': b'', 'many/photo 1005': b'largest', 'many/photo 1006': b''}
    (many / 'photo 1003').unlink()
    (many / 'photo 1003/protected').mkdir(parents=True)
    b.press('#all')
    b.press('[data-do=deleteSelected]')
    b.answer('Delete')
    b.shows('Deleted 10 of 11 items. photo 1003')
    b.shows('1 selected', '#selected')
    assert len(os.listdir(many)) == 1000


def takes_and_browses_a_snapshot(b):
    b.get(URL + '/Projects/photos/')
    b.press('a[href$="?snapshots"]')
    b.press('[data-do=createSnapshot]')
    b.answer('Create', ODD)
    b.shows('Created ' + ODD)
    b.look('snapshots')
    (FOLDER / 'photos/plain.txt').write_bytes(b'changed')
    b.in_row(ODD, 'a')
    b.shows('in the snapshot ' + ODD, '.banner')
    assert not b.find_elements(By.CSS_SELECTOR, '[data-do]')
    b.look('in-snapshot')
    b.in_row('2026', '[download]')
    assert downloaded(b, '2026.zip') == {'2026/a.jpg': b'picture'}
    b.in_row('2026', '.restore button')
    b.shows('replaces every file in this folder', 'dialog')
    b.answer('')
    b.in_row('plain.txt', '.restore button')
    b.answer('Restore')
    b.shows('Restored')
    assert (FOLDER / 'photos/plain.txt').read_bytes() == b'plain'
    b.press('.crumbs a[href$=".snap/"]')
    b.in_row(ODD, '[data-do=removeSnapshot]')
    b.answer('Remove')
    b.shows('no snapshots', '#view')


def shows_usage_and_quotas(b):
    subprocess.run([DFS, 'quota', 'set', FOLDER, '8M', '--inodes', '1100'], check=True)
    subprocess.run([DFS, 'quota', 'set', FOLDER / 'photos', '1M'], check=True)
    b.get(URL + '/Projects/')
    b.shows('of 8.0 MiB', '#usage')
    b.shows('of 1.0 MiB', '[data-name=photos]')
    b.drop(LOCAL / 'slow.bin')
    b.shows('quota', '#uploads')
    b.look('usage')
    b.press('#usage a')
    b.shows('of 1100', '[aria-label=Quotas]')
    assert b.names() == ['/Projects', '/Projects/photos'], b.names()
    b.look('quotas')


def offers_only_what_is_allowed(b):
    def actions(name):
        return [one.get_attribute('title') for one in b.find_elements(By.CSS_SELECTOR, f'[data-name={name}] .actions > *')]
    theirs = FOLDER / 'theirs'
    theirs.mkdir(0o755)
    for name, mode in (('open', 0o644), ('private', 0o600), ('granted', 0o600), ('mine', 0o600)):
        (theirs / name).touch(mode)
    shutil.chown(theirs / 'mine', 'nobody')
    subprocess.run(['setfacl', '-m', 'u:nobody:r', theirs / 'granted'], check=True)
    reading = ['Download', 'Versions', 'Copy']
    for mode, changing in ((0o755, []), (0o1777, ['Rename', 'Move', 'Delete'])):
        theirs.chmod(mode)
        b.get(URL + '/Projects/theirs/')
        b.shows('root', '[data-name=open] .owner')
        assert [actions(name) for name in ('open', 'private', 'granted', 'mine')] == [reading, [], reading, reading + changing]
        assert bool(b.find_elements(By.CSS_SELECTOR, '[data-do=upload]')) == bool(changing)
    b.look('rights')


def says_what_is_wrong(b):
    (FOLDER / 'theirs').chmod(0o755)  # after the page was loaded
    b.drop(LOCAL / 'plain.txt')
    b.shows('plain.txt was not uploaded', '#uploads')
    b.get(URL + '/Projects/none')
    b.shows('Not found', 'h1')
    b.look('error')


def tells_of_a_store_that_stops(b):
    b.get(URL + '/.dfs/')
    b.shows('healthy', '#health')
    b.shows('peak', '.graph')
    b.shows('live', '[aria-label=Clients]')
    subprocess.run([DFS, 'dev', 'kill', '--root', ROOT / 'c', 'store2'], check=True)
    b.shows('store2', '.issue')
    b.shows('too few replicas', '#repairs')
    b.look('status')


def run(*steps):
    with Browser() as b:
        for step in steps:
            print(time.strftime('%T'), step.__name__.replace('_', ' '), flush=True)
            try:
                step(b)
            except Exception:
                print('the page says:', b.find('body').text, b.get_log('browser'))
                raise
            complaints = [line for line in b.get_log('browser') if line['source'] != 'network']
            assert not complaints, complaints


if __name__ == '__main__':
    run(logs_in_and_makes_a_folder, uploads_and_downloads, puts_the_files_first_on_a_phone, copies, shows_progress_and_cancels,
        renames_odd_names, renames_names_that_look_alike, dismisses_a_long_error_on_a_phone,
        replaces_and_restores_a_version, deletes_and_restores, finds_what_was_deleted_below, works_without_scripts,
        offers_only_what_is_allowed, says_what_is_wrong,
        pages_through_a_large_folder, filters_and_selects, takes_and_browses_a_snapshot, shows_usage_and_quotas,
        tells_of_a_store_that_stops)
