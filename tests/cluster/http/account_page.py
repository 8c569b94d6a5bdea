"""Logins, moving, finding, tokens and administration in Chromium. It takes the arguments of page.py, and a second gateway in OTHER_URL."""
import json
import os
import shutil
import subprocess
import wave
from urllib.parse import quote
from urllib.request import Request, urlopen

from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from page import DFS, DOWNLOADS, FOLDER, ODD, TOKEN, URL, local, run

OTHER_URL = os.environ['OTHER_URL']
RAW, RAW_SHOWN = b'raw\n\xff', 'raw\\x0a\\xff'
LONG = 'W' * 200
TARGET = FOLDER / ODD / os.fsdecode(RAW)


def dfs(*words):
    return subprocess.check_output([DFS, *words], text=True).strip()


def submit(b, form, **fields):
    for name, value in fields.items():
        field = b.find(f'{form} [name={name}]')
        field.clear()
        field.send_keys(value)
    b.press(f'{form} .primary')


def log_in(b, token, user='nobody'):
    submit(b, '#login', token=token)
    b.shows(user, '.user')


def log_in_elsewhere(b, token):
    tab = b.current_window_handle
    b.switch_to.new_window('tab')
    b.get(URL + '/.dfs/login')
    log_in(b, token)
    b.close()
    b.switch_to.window(tab)


def logs_in(b):
    b.get(OTHER_URL)
    b.execute_script('location = arguments[0]', URL.replace('//', f'//link:{TOKEN}@') + '/linked')  # another origin logs nobody in
    b.find('.js #login[action$=linked]:not([data-typed])')
    b.get(URL + '/?deleted')
    submit(b, '#login', token='dfs_wrong')
    b.shows('unknown, revoked or expired', '#reason')
    b.look('login')
    log_in(b, f' {TOKEN} ')
    b.shows('Deleted files', 'h1')
    assert b.execute_script('return document.cookie') == ''


def is_still_logged_in_and_sees_names(b):
    FOLDER.chmod(0o777)
    subprocess.run('echo text > theirs && rm theirs', shell=True, check=True, cwd=FOLDER, user='daemon')
    b.get(OTHER_URL + '/?deleted')
    b.shows('by daemon', '#view')


def moves_on_a_phone(b):
    for folder in (TARGET.parent, TARGET, FOLDER / LONG):
        folder.mkdir()
        shutil.chown(folder, 'nobody')
    for path in (FOLDER / os.fsdecode(RAW), FOLDER / 'taken', TARGET / 'taken'):
        path.write_bytes(bytes(path))
    b.get(URL)
    b.look('listing')
    b.tell('Emulation.setDeviceMetricsOverride', width=360, height=740, deviceScaleFactor=1, mobile=True)
    for name in (RAW, 'taken', LONG):
        # As a user would: the selection's buttons lie over the bottom of the screen.
        b.execute_script('arguments[0].scrollIntoView({block: "center"})', b.find(f'tr[data-name="{quote(name, safe="")}"]'))
        b.in_row(name, 'input')
    b.press('[data-do=moveSelected]')
    for name in (ODD, RAW_SHOWN):
        b.shows(name, '#folders')
        assert 'WWW' not in b.find('#folders').text
        b.press('#folders button:last-child')
    b.shows(RAW_SHOWN, 'dialog p')
    b.answer('Move here')
    b.shows('Moved 2 of 3 items. taken: This name already exists')
    assert set(os.listdir(TARGET)) == {os.fsdecode(RAW), 'taken', LONG}
    assert (TARGET / 'taken').read_bytes() == bytes(TARGET / 'taken')
    b.in_row('taken', '[data-do=move]')
    b.shows(ODD, '#folders')
    b.look('move')
    b.answer('')


def finds(b):
    b.press('#find')
    b.find('[name=find]').send_keys('w', Keys.ENTER)
    b.shows('3 names match', '#view')
    assert b.names()[-1] == f'{ODD}/{RAW_SHOWN}/{RAW_SHOWN}', b.names()
    b.look('find')
    b.press('tr:last-child [title="Open its folder"]')
    b.shows('taken', '#listing')


def finds_in_a_snapshot_with_an_odd_name(b):
    for name in ('a b+c', 'a\u200eb'):
        dfs('snapshot', 'create', TARGET, name)
        b.get(f'{URL}/{quote(bytes(TARGET.relative_to(FOLDER)))}/?at={quote(name)}&find')
        b.find('[name=find]').send_keys('taken', Keys.ENTER)
        b.shows('1 name matches', '#view')
        assert b.find('tbody a').get_attribute('href').endswith('?at=' + quote(name))


def opens_uploads_safely(b):
    (FOLDER / 'page.html').write_text('<script>fetch("/taken", {method: "DELETE"})</script>')
    b.get(URL + '/page.html')
    b.until((DOWNLOADS / 'page.html').exists)
    assert (FOLDER / 'taken').exists()
    with wave.open(str(FOLDER / 'sound.wav'), 'wb') as sound:
        sound.setparams((1, 1, 8000, 0, 'NONE', ''))
        sound.writeframes(bytes(8000))
    (FOLDER / 'sound.wav').rename(FOLDER / 'sound.mp3')  # a type that is known without /etc/mime.types
    b.get(URL + '/sound.mp3')
    b.until(lambda: b.find('video').get_property('duration') == 1)
    b.get_log('browser')  # the sandbox reports the driver's scripts


def changes_nothing_from_the_tab_of_an_earlier_login(b):
    b.get(URL)
    log_in_elsewhere(b, dfs('token', 'create', 'nobody', TARGET))
    b.in_row('taken', '[data-do=delete]')
    b.answer('Delete')
    b.shows('your login has changed')
    assert (FOLDER / 'taken').exists() and (TARGET / 'taken').exists()
    log_in_elsewhere(b, TOKEN)
    b.in_row('page.html', '[data-do=delete]')
    b.answer('Delete')
    b.shows('Deleted page.html')


def sends_no_form_from_the_tab_of_an_earlier_login(b):
    for folder in (FOLDER, TARGET):
        subprocess.run('echo text > gone && rm gone', shell=True, check=True, cwd=folder, user='nobody')
    shutil.chown(TARGET / 'taken', 'nobody')
    first, tabs = b.current_window_handle, {}
    for button in ('#upload button', '[aria-label="Restore gone"]', '#selection button', '#logout button'):
        b.switch_to.new_window('tab')
        b.tell('Emulation.setScriptExecutionDisabled', value=True)
        b.get(URL + ('/?deleted' if 'Restore' in button else '/'))
        tabs[button] = b.current_window_handle
        if button == '#upload button':
            b.find('#upload input').send_keys(str(local('taken', b'replaced')))
        if button == '#selection button':
            b.in_row('taken', 'input')
    log_in_elsewhere(b, dfs('token', 'create', 'nobody', TARGET))
    for button, tab in tabs.items():
        b.switch_to.window(tab)
        b.press(button)
        b.shows('your login has changed', '#reason')
        if button != '#logout button':
            b.close()
    assert (TARGET / 'taken').read_bytes() == bytes(TARGET / 'taken') and not (TARGET / 'gone').exists()
    b.press('#logout button')  # that of the error page ends the later login
    log_in(b, TOKEN)
    b.close()
    b.switch_to.window(first)


def is_told_that_the_folder_is_gone(b):
    b.get(URL)
    moved = FOLDER.rename(FOLDER.with_name('moved'))
    b.in_row('taken', '[data-do=delete]')
    b.answer('Delete')
    b.shows('renamed or removed')
    b.refresh()
    b.shows('new token', '#reason')
    b.press('#logout button')
    b.find('#login')
    moved.rename(FOLDER)
    log_in(b, TOKEN)


def manages_tokens_and_logs_out(b):
    b.get(URL + '/.dfs/tokens')
    submit(b, '.fields', label=ODD, path=ODD, **{'for': 'soon'})
    b.shows('like 12h')
    submit(b, '.fields', **{'for': '30d'})
    secret = b.find('#secret').get_property('value')
    b.look('new-token')
    b.answer('')
    b.shows(ODD, '#view')
    b.look('tokens')
    b.press('#logout button')
    b.find('#login')
    b.back()
    log_in(b, secret)
    b.get(URL)
    assert b.names() == [RAW_SHOWN] and not b.find_elements(By.CSS_SELECTOR, '[data-do]')
    b.press('#logout button')
    log_in(b, TOKEN)
    b.press('[href="/.dfs/tokens"]')
    for outcome in (('Revoked',), ('Please log in', 'h1')):
        b.press('tr:last-child [data-do=revokeToken]')
        b.answer('Revoke')
        b.shows(*outcome)


def edits_quotas_and_schedules(b):
    log_in(b, dfs('token', 'create', '1:1', '--admin', FOLDER.parent), 'daemon')
    TARGET.parent.chmod(0o700)
    b.press('header [href="/?quotas"]')
    submit(b, '.fields', settings='/Projects/' + ODD)
    submit(b, '[action*=set-quota]', bytes='10G')
    b.shows('of 10.0 GiB', '#view')
    submit(b, '[action*=set-schedule]', every='1d', keep='7')
    b.shows('Every 1d', '#view')
    b.look('settings')
    assert '--every 1d --keep 7' in dfs('settings', FOLDER)
    b.press('[data-submit=remove] button')
    b.answer('Remove')
    b.shows('no schedule', '#view')
    b.press('header [href="/?quotas"]')
    b.shows(ODD, '[aria-label=Quotas]')
    b.look('all-quotas')


def sees_load_and_limits_it(b):
    script = 'printf "<img src=x>" > /proc/$$/comm; while sleep 0.1; do echo > busy; done'
    with subprocess.Popen(script, shell=True, cwd=FOLDER, user='nobody') as busy:
        try:
            b.press('[href="/.dfs/load"]')
            b.shows('<img src=x>', '[aria-label=Load]')
            b.shows('nobody', '[aria-label=Load]')
            b.press('summary')
            submit(b, '.fields', user='nobody', ops='500', **{'for': '2h'})
            b.shows('500 ops/s', '#limits')
            b.look('load')
        finally:
            busy.kill()
    b.press('#limits button')
    b.answer('Remove')
    b.shows('No limits', '#limits')


def administers_odd_names(b):
    for machine in ('a\x01b', ' a ', r'a\x01b'):
        dfs('limit', 'set', FOLDER, '--machine', machine, '--ops', '500')
        b.get(URL + '/.dfs/load')
        b.press('#limits button')
        b.answer('Remove')
        b.shows('No limits', '#limits')
    b.press('summary')
    submit(b, '.fields', machine=r'a\x01b', ops='500')
    b.shows('500 ops/s', '#limits')
    assert [one['machine'] for one in json.loads(dfs('limit', 'ls', FOLDER, '--json'))['limits']] == ['a\x01b']
    for name in (b'\xff', rb'\xff'):
        (FOLDER / os.fsdecode(name)).mkdir()
        b.get(f'{URL}/Projects/{quote(name)}/?quotas')
        submit(b, '.fields')
        b.until(lambda: b.current_url == f'{URL}/Projects/{quote(name)}/?settings')
    (FOLDER / os.fsdecode(b'\xff/inner')).touch()
    b.get(URL + '/.dfs/tokens')
    submit(b, '.fields', path=r'/Projects/\xff')
    inside = Request(URL, headers={'Authorization': 'Bearer ' + b.find('#secret').get_property('value')})
    assert [one['name'] for one in json.load(urlopen(inside))['entries']] == ['inner']


def works_without_scripts(b):
    b.tell('Emulation.setScriptExecutionDisabled', value=True)
    b.get(URL + '/Projects/?settings')
    submit(b, '[action*=set-quota]', inodes='5k')
    b.shows('of 5000', '#view')
    b.get(URL + '/.dfs/tokens')
    submit(b, '.fields')
    secret = b.find('#secret').text
    b.press('#logout button')
    log_in(b, secret, 'daemon')


if __name__ == '__main__':
    run(logs_in)
    run(is_still_logged_in_and_sees_names, moves_on_a_phone, finds, finds_in_a_snapshot_with_an_odd_name, opens_uploads_safely,
        changes_nothing_from_the_tab_of_an_earlier_login, sends_no_form_from_the_tab_of_an_earlier_login, is_told_that_the_folder_is_gone,
        manages_tokens_and_logs_out, edits_quotas_and_schedules, sees_load_and_limits_it, administers_odd_names, works_without_scripts)
