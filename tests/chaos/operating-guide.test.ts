/** Does what the operating guide says, page by page and word for word: see `guide/machines.ts` for what stands for what. */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Machines } from './guide/machines.ts';
import { type Block, blocksOf } from './guide/pages.ts';

const page = (name: string): readonly Block[] =>
  blocksOf(fileURLToPath(new URL(`../../docs/${name}`, import.meta.url)));
const troubleshooting = page('production/troubleshooting.md');
// The page marks its Docker and Kubernetes examples as untested.
const deployment = page('production/deployment.md').filter(({ heading }) => !/^(Docker|Kubernetes)$/.test(heading));
const nodes = page('cluster/running-nodes.md');
const client = page('cluster/client.md');
const monitoring = page('production/monitoring.md');
const upgrades = page('production/upgrades.md');
const backups = page('production/backup-restore.md');

// Machines are loopback addresses of their own, which only Linux has without being asked.
describe.skipIf(process.platform !== 'linux')('the operating guide', () => {
  const machines = new Machines();
  afterAll(() => machines[Symbol.asyncDispose]());
  // So that a quota can be used up, and a busy machine elects nobody without need.
  Object.assign(machines.settings, {
    QUORATE_QUOTA_BYTES: '1MiB',
    QUORATE_ELECTION_TIMEOUT_MS: '1000',
    QUORATE_HEARTBEAT_INTERVAL_MS: '100',
  });

  const done = new Set<Block>();
  /** The blocks below that heading, in order. `then`: what the reader is told to do between the first and the second. */
  async function follow(blocks: readonly Block[], heading: string, then?: () => unknown): Promise<void> {
    const found = blocks.filter((block) => block.heading === heading);
    expect(found.length, `blocks below "${heading}"`).toBeGreaterThan(0);
    for (const [at, block] of found.entries()) {
      await machines.carryOut(block);
      done.add(block);
      if (at === 0) await then?.();
    }
  }

  const data = (machine: string): string => machines.path(machine, 'var/lib/quorate/data');
  const wipe = (machine: string): void => rmSync(data(machine), { recursive: true, force: true });
  /** Must succeed. */
  async function on(machine: string, commands: string): Promise<string> {
    const { status, said } = await machines.shell(machine, `set -e\n${commands}`);
    expect(status, said).toBe(0);
    return said;
  }
  /** As a power failure does. */
  const crash = (machine: string): Promise<string> =>
    on(
      machine,
      'kill -9 $(systemctl show quorate)\nwhile kill -0 $(systemctl show quorate) 2>/dev/null; do sleep 0.05; done',
    );

  const files = deployment.filter(({ file }) => file !== undefined);
  /** "On the other machines `name` and `host` are theirs, and the rest is the same." */
  async function prepare(machine: string, host: string): Promise<void> {
    for (const block of files) {
      const text = block.text
        .replace('"name": "a"', `"name": "${machine}"`)
        .replace('"host": "10.0.0.1"', `"host": "${host}"`);
      await machines.carryOut({ ...block, text, machines: [machine] });
    }
  }
  const prepareOthers = async (): Promise<void> => {
    await prepare('b', '10.0.0.2');
    await prepare('c', '10.0.0.3');
  };

  beforeAll(prepareOthers);

  test('setting up', async () => {
    await follow(deployment, 'systemd');
    await follow(nodes, 'Options');
    await follow(troubleshooting, 'Troubleshooting');
  });

  test.each([
    [monitoring, 'Health checks'],
    [monitoring, 'Alerts'],
    [monitoring, 'CRDT stores'],
    [nodes, 'Compact history'],
    [client, 'Leases'],
    [client, 'Transactions'],
    [nodes, 'Restart the cluster'],
    [upgrades, 'Upgrade a cluster'],
    [nodes, 'Add a member'],
    [nodes, 'Remove a member'],
    [nodes, "Change a member's address"],
    [nodes, 'Transfer leadership'],
  ])('by day, %#', (blocks, heading) => follow(blocks, heading));
  test('what is to be watched is measured', async () => {
    const rules = monitoring.find(({ language }) => language === 'yaml')!.text;
    const metrics = await on('a', `curl -s http://${machines.address('a')}:7411/metrics`);
    const watched = [...rules.matchAll(/quorate_\w+/g)].map(([name]) => name);
    expect(watched.filter((name) => !metrics.includes(`# HELP ${name.replace(/_bucket$/, '')} `))).toEqual([]);
  });
  describe('at night', () => {
    test('nobody leads', async () => {
      await crash('b');
      await crash('c');
      await follow(troubleshooting, 'No leader');
    });
    test('the quota is used up', async () => {
      await on('a', 'quorate member lead a');
      await on('a', 'head -c 400000 /dev/zero > large; for i in 1 2 3; do quorate put logs/$i - < large; done');
      await follow(troubleshooting, 'Quota exceeded');
    });
    test('a disk is full or fails', async () => {
      // tests/chaos/disk.test.ts has disks that do: this is what such a node leaves behind.
      await crash('b');
      await follow(troubleshooting, 'Disk full or failing');
    });
    test('a disk was replaced', async () => {
      await crash('b');
      wipe('b');
      await follow(troubleshooting, 'Replace a disk');
      // It is one of the nodes of which "A node does not vote" says that they say so.
      await on('b', "until journalctl -u quorate | grep 'no data.*neither vote'; do sleep 0.1; done");
    });
    test('a node does not vote', async () => {
      await crash('b');
      rmSync(`${data('b')}/log`, { recursive: true });
      await on('b', 'systemctl start quorate');
      await follow(troubleshooting, 'A node does not vote');
    });
    test('data is damaged', async () => {
      await crash('b');
      writeFileSync(`${data('b')}/quorate.json`, '{}');
      await on('b', 'systemctl start quorate');
      await follow(troubleshooting, 'Damaged data directory');
    });
    test('an address is in use', async () => {
      await on('b', 'systemctl stop quorate');
      const other = createServer();
      await new Promise<void>((resolve) => other.listen(7410, machines.address('b'), resolve));
      await on('b', 'systemctl start quorate');
      await follow(troubleshooting, 'Address in use', () => other.close());
    });
    test('a data directory is in use', async () => {
      await on('b', 'systemctl stop quorate');
      const byHand = machines.shell(
        'b',
        `echo $$ > by-hand; exec quorate serve --config etc/quorate/node.json >said 2>&1`,
      );
      await on('b', 'until grep -q "node started" said; do sleep 0.1; done; systemctl start quorate');
      await follow(troubleshooting, 'Data directory in use', async () => {
        await on('b', 'kill $(cat by-hand)');
        await byHand;
      });
    });
    test('a node was removed', async () => {
      await on('a', 'quorate member remove c');
      await follow(troubleshooting, 'Rejoin a removed node');
    });
    test('clients are refused', () => follow(troubleshooting, 'Clients are rejected'));
    test('writes are slow', () => follow(troubleshooting, 'Slow writes'));
    test('nobody releases a lock', async () => {
      const holder = machines.shell('b', 'exec quorate lock jobs/nightly');
      await on('a', 'until quorate lock jobs/nightly --show; do :; done');
      const next = machines.shell('c', 'exec quorate lock jobs/nightly -- echo mine');
      await follow(troubleshooting, 'A lock is never released');
      expect((await holder).said).toContain('no longer held');
      expect((await next).said).toBe('mine\n');
    });
    test('all of it is taken back to a copy', async () => {
      await follow(backups, 'Back up');
      await follow(backups, 'Restore');
    });
    test('a majority is gone for good', async () => {
      await prepareOthers();
      await on('a', 'quorate member lead a');
      for (const machine of ['b', 'c']) {
        await crash(machine);
        wipe(machine);
      }
      await follow(troubleshooting, 'Recover from quorum loss');
    });
    test('a member is gone for good', async () => {
      await crash('c');
      wipe('c');
      // "Prepare the new machine like the others."
      await prepare('d', '10.0.0.4');
      await follow(troubleshooting, 'Replace a lost member');
    });
  });

  test('a page that shows something else than what happens is found out', async () => {
    const block = { ...monitoring[0]!, machines: ['a'], text: 'echo 3 deleted; false' };
    await machines.carryOut({ ...block, output: '12 deleted' });
    await expect(machines.carryOut({ ...block, output: '3 kept' })).rejects.toThrow(/monitoring.md:/);
    await expect(machines.carryOut({ ...block, output: undefined })).rejects.toThrow(/status 1/);
  });
  test('there is no command in the guide that was not tried', () => {
    const all = [troubleshooting, deployment, nodes, client, monitoring, upgrades, backups].flat();
    expect(all.filter((block) => !done.has(block)).map(({ place }) => place)).toEqual([]);
  });
});
