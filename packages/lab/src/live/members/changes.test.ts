import { expect, test } from 'vitest';
import { clusterOf, member } from '../cluster/cluster.fixture.ts';
import { addition, isStillJoining, leading, removal, startCommand } from './changes.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const gone = member('n3', { problem: 'gone' });

test('a removal says what is left, and is refused when that could not go on', () => {
  const removed = (which = n3, all = [n1, n2, n3]) => removal(which, clusterOf(all));
  expect(removed()).toEqual({
    what: expect.stringContaining('2 members remain, of which both must run.'),
    refused: undefined,
  });
  expect(removed(gone, [n1, n2, gone]).refused).toBeUndefined();
  expect(removed(n2, [n1, n2, gone]).refused).toBe('Nothing could be written afterwards: n3 does not answer.');
  expect(removed(n1, [n1]).refused).toBe('It is the only member.');
  const five = [n1, n2, n3, member('n4'), member('n5')];
  expect(removed(n3, five).what).toContain('4 members remain, of which 1 may be away.');
});

test('who is behind or away is not made the leader', () => {
  const cluster = clusterOf([n1, n2, gone]);
  expect(leading(n2, cluster)).toEqual({
    what: expect.stringMatching(/^n2 takes the lead from n1\./),
    refused: undefined,
  });
  expect(leading(gone, cluster).refused).toBe('n3 does not answer');
});

test('a new member is started by a command that finds the others', () => {
  expect(startCommand('n4', '127.0.0.1:7440', clusterOf([n1, n2]))).toBe(
    'quorate serve --name n4 --host 127.0.0.1 --port 7440 --http-port 7441 --etcd-port 7442 --data-dir DIRECTORY --join 127.0.0.1:7410,127.0.0.1:7420',
  );
  expect(startCommand('d', '[fd00::4]:7410', clusterOf([n1]))).toContain('--host fd00::4 --insecure --port 7410');
});

test('the command is of no use once the member has its vote, or was removed', () => {
  const isShown = (...more: ReturnType<typeof member>[]) => isStillJoining('n4', clusterOf([n1, ...more]));
  expect([isShown(member('n4', { isLearner: true })), isShown(member('n4')), isShown()]).toEqual([true, false, false]);
});

test('the command can be pasted into a shell, whatever the name is', () => {
  expect(startCommand("anna's $HOME", '127.0.0.1:7440', clusterOf([n1]))).toContain("--name 'anna'\\''s $HOME' --host");
});

test('where nodes speak TLS, a new member is started with certificates', () => {
  const cluster = clusterOf([n1], { hasSecurePeers: true });
  for (const host of ['127.0.0.1', '10.0.0.4'])
    expect(startCommand('d', `${host}:7410`, cluster)).toContain(`--host ${host} --tls DIRECTORY --port 7410`);
});

test('a name or an address that a member has is refused for a new one', () => {
  const refused = (name: string, address: string) => addition(name, address, clusterOf([n1, n2])).refused;
  expect(refused('n2', '127.0.0.1:7440')).toMatch(/^There is a member n2 already/);
  expect(refused('n4', n2.peerAddress)).toMatch(/^n2 is at that address/);
  expect(refused('', '127.0.0.1:7440')).toBe('It needs a name and an address.');
  expect(refused('n4', '127.0.0.1:7440')).toBeUndefined();
});

test('who removes the member that serves the page is told so', () => {
  const isTold = [n1, n2].map((each) =>
    removal(each, clusterOf([n1, n2, n3])).what.includes('This page comes from it'),
  );
  expect(isTold).toEqual([true, false]);
});
