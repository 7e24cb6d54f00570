import { expect, test } from 'vitest';
import { clusterOf, member } from '../../../cluster/cluster.fixture.ts';
import { addition, leadershipTransfer, removal, startCommand, unstarted } from './changes.ts';

const [n1, n2, n3] = [member('n1'), member('n2'), member('n3')];
const gone = member('n3', { problem: 'gone' });

test('a removal states the remaining fault tolerance, and is refused if it would lose the quorum', () => {
  const removed = (which = n3, all = [n1, n2, n3]) => removal(which, clusterOf(all));
  expect(removed()).toEqual({
    what: expect.stringContaining('2 voting members remain, of which both must run.'),
    refused: undefined,
  });
  expect(removed(gone, [n1, n2, gone]).refused).toBeUndefined();
  expect(removed(n2, [n1, n2, gone]).refused).toBe('The cluster would lose its quorum: n3 is unreachable.');
  expect(removed(n1, [n1]).refused).toBe('The only voting member cannot be removed.');
  const five = [n1, n2, n3, member('n4'), member('n5')];
  expect(removed(n3, five).what).toContain('4 voting members remain, of which 1 may fail.');
});

test('the fault tolerance after a removal counts the members that are already down', () => {
  const down = [gone, member('n4', { problem: 'gone' })];
  const afterRemoval = (size: number): string => {
    const others = Array.from({ length: size - 4 }, (_, index) => member(`n${index + 5}`));
    return removal(gone, clusterOf([n1, n2, ...down, ...others])).what;
  };
  expect(afterRemoval(5)).toContain('4 voting members remain, but n4 is unreachable, so no other may fail.');
  expect(afterRemoval(7)).toContain('so only 1 more may fail.');
});

test('leadership is not transferred to an unhealthy member', () => {
  const cluster = clusterOf([n1, n2, gone]);
  expect(leadershipTransfer(n2, cluster)).toEqual({
    what: expect.stringMatching(/^Transfers leadership from n1 to n2\./),
    refused: undefined,
  });
  expect(leadershipTransfer(gone, cluster).refused).toBe('n3 is unreachable');
});

test('the start command of a new member lists the existing members', () => {
  expect(startCommand('n4', '127.0.0.1:7440', clusterOf([n1, n2]))).toBe(
    'quorate serve --name n4 --host 127.0.0.1 --port 7440 --http-port 7441 --etcd-port 7442 --data-dir DIRECTORY --join 127.0.0.1:7410,127.0.0.1:7420',
  );
  expect(startCommand('d', '[fd00::4]:7410', clusterOf([n1]))).toContain('--host fd00::4 --insecure --port 7410');
});

test('the start command is shown for every learner that has never responded', () => {
  const learners = [{ ...member('n4', { isLearner: true }), said: null }, member('n5', { isLearner: true })];
  expect(unstarted(clusterOf([n1, ...learners])).map(({ name }) => name)).toEqual(['n4']);
});

test('the start command includes the CRDT stores if this member hosts them', () => {
  const cluster = clusterOf([n1, member('n4')], { dataAddress: '127.0.0.1:7413' });
  expect(startCommand('n4', '127.0.0.1:7440', cluster)).toMatch(
    /--data-port 7444 --data-seeds 127.0.0.1:7413 --data-dir DIRECTORY --join 127.0.0.1:7410$/,
  );
});

test('the start command quotes the name for the shell', () => {
  expect(startCommand("anna's $HOME", '127.0.0.1:7440', clusterOf([n1]))).toContain("--name 'anna'\\''s $HOME' --host");
});

test('the start command includes --tls if the peers use TLS', () => {
  const cluster = clusterOf([n1], { hasSecurePeers: true });
  for (const host of ['127.0.0.1', '10.0.0.4'])
    expect(startCommand('d', `${host}:7410`, cluster)).toContain(`--host ${host} --tls DIRECTORY --port 7410`);
});

test('a new member cannot reuse a name or an address', () => {
  const refused = (name: string, address: string) => addition(name, address, clusterOf([n1, n2])).refused;
  expect(refused('n2', '127.0.0.1:7440')).toMatch(/^A member named n2 already exists/);
  expect(refused('n4', n2.peerAddress)).toMatch(/^n2 already uses that address/);
  expect(refused('', '127.0.0.1:7440')).toBe('Enter a name and an address.');
  expect(refused('n4', '127.0.0.1:7440')).toBeUndefined();
});

test('removing the member that serves the dashboard shows a warning', () => {
  const isTold = [n1, n2].map((each) =>
    removal(each, clusterOf([n1, n2, n3])).what.includes('It serves this dashboard'),
  );
  expect(isTold).toEqual([true, false]);
});
