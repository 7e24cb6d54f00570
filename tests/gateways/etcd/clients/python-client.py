"""Exercises the Python etcd3 client and prints each result. Compatible servers produce identical output."""
import sys
import tempfile

import etcd3
import etcd3.exceptions

port, user, password = int(sys.argv[1]), *(sys.argv[2:4] or (None, None))
client = etcd3.client(host='127.0.0.1', port=port, timeout=30, user=user, password=password)


def attempt(what, action):
    """Reports the result of an action, or the exception that it raises."""
    try:
        result = action()
    except Exception as error:
        code = getattr(error, 'code', lambda: '')()
        details = getattr(error, 'details', lambda: '')()
        result = f'{type(error).__name__} {code} {details}'
    print(what, result)


def shown(pair):
    value, meta = pair
    if meta is None:
        return value
    return meta.key, value, meta.create_revision, meta.mod_revision, meta.version, meta.lease_id != 0


def happened(event):
    return type(event).__name__, event.key, event.value, event.mod_revision


def keys():
    attempt('nothing', lambda: client.get('none'))
    attempt('create', lambda: client.put_if_not_exists('a/1', 'one'))
    attempt('create again', lambda: client.put_if_not_exists('a/1', 'two'))
    attempt('replace', lambda: client.replace('a/1', 'one', 'two'))
    attempt('replace again', lambda: client.replace('a/1', 'one', 'three'))
    for name in 'bca':
        client.put(f'a/{name}', name * 3)
    attempt('key', lambda: shown(client.get('a/1')))
    attempt('own state', lambda: shown(client.get('a/a', serializable=True)))
    attempt('prefix', lambda: [shown(each) for each in client.get_prefix('a/', sort_order='descend')])
    attempt('by value', lambda: [shown(each) for each in client.get_prefix('a/', sort_order='ascend', sort_target='value')])
    attempt('names', lambda: [meta.key for _, meta in client.get_prefix('a/', keys_only=True)])
    attempt('range', lambda: [shown(each) for each in client.get_range('a/a', 'a/c')])
    attempt('all', lambda: len(list(client.get_all())))
    attempt('replaced', lambda: client.put('a/a', 'new', prev_kv=True).prev_kv.value)
    attempt('delete', lambda: client.delete('a/a'))
    attempt('delete again', lambda: client.delete('a/a'))
    attempt('deleted', lambda: client.delete_prefix('a/').deleted)


def transactions():
    tx = client.transactions
    attempt('compared', lambda: client.transaction(
        compare=[tx.version('t') == 0, tx.create('t') == 0, tx.value('t') != 'x'],
        success=[tx.put('t', '1'), tx.get('t'), tx.txn([tx.value('t') == '1'], [tx.put('u', '2')], [tx.delete('u')])],
        failure=[tx.get('t')])[0])
    attempt('otherwise', lambda: [shown(pair) for pair in client.transaction(
        compare=[tx.mod('t') > 1000], success=[], failure=[tx.get('t')])[1][0]])
    attempt('twice', lambda: client.transaction(compare=[], success=[tx.put('t', '1'), tx.put('t', '2')], failure=[]))


def leases():
    lease = client.lease(60, 4711)
    client.put('leased', 'x', lease)
    attempt('lease', lambda: (lease.id, lease.granted_ttl, lease.remaining_ttl in (59, 60), list(lease.keys)))
    attempt('again', lambda: client.lease(60, 4711))
    attempt('kept alive', lambda: [answer.TTL for answer in lease.refresh()])
    lease.revoke()
    attempt('revoked', lambda: client.get('leased'))
    attempt('gone', lambda: client.put('leased', 'x', 4711))
    attempt('revoked again', lease.revoke)


def watches():
    events, cancel = client.watch_prefix('w/', progress_notify=True)
    first = client.put('w/a', '1').header.revision
    client.put('w/b', '2')
    client.delete('w/a')
    attempt('events', lambda: [happened(next(events)) for _ in range(3)])
    cancel()
    past, cancel = client.watch('w/a', start_revision=first)
    attempt('past', lambda: [happened(next(past)) for _ in range(2)])
    cancel()
    client.compact(first + 2, physical=True)
    old, cancel = client.watch('w/a', start_revision=1)
    attempt('compacted', lambda: next(old))
    attempt('compacted again', lambda: client.compact(first))
    attempt('once', lambda: client.watch_once('w/none', timeout=0.1))


def locks():
    with client.lock('job', ttl=60) as lock:
        attempt('held', lock.is_acquired)
        attempt('held by another', lambda: client.lock('job', ttl=60).acquire(timeout=1))
    attempt('free', lambda: client.lock('job', ttl=60).acquire(timeout=5))


def operation():
    attempt('alarms', lambda: list(client.list_alarms()))
    attempt('status', lambda: client.status().leader.name != '')
    attempt('members', lambda: all(member.client_urls for member in client.members))
    attempt('defragment', client.defragment)
    with tempfile.TemporaryFile() as file:
        attempt('snapshot', lambda: client.snapshot(file))
        print(file.tell() > 10000)


if user is None:
    for part in (keys, transactions, leases, watches, locks, operation):
        part()
else:
    attempt('mine', lambda: client.put('mine/a', '1').header.revision)
    attempt('mine', lambda: shown(client.get('mine/a')))
    attempt('not mine', lambda: client.put('a', '1'))
    attempt('not mine', lambda: client.get('a'))
    attempt('not for me', client.defragment)
    attempt('a wrong password', lambda: etcd3.client(host='127.0.0.1', port=port, user=user, password='wrong'))
