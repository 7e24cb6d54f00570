/** Runs every command in the operations manual and compares its output. See `machines.ts` for the emulation. */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Machines } from './machines.ts';
import { type Block, blocksOf } from './pages.ts';

const page = (name: string): readonly Block[] =>
  blocksOf(fileURLToPath(new URL(`../../../docs/cluster/${name}`, import.meta.url)));
const troubleshooting = page('troubleshooting.md');
const deployment = page('deployment.md');
const nodes = page('running-nodes.md');
const client = page('client.md');
const monitoring = page('monitoring.md');
const backups = page('backup-restore.md');

// Each machine needs its own loopback address, and only Linux provides those by default.
describe.skipIf(process.platform !== 'linux')('the operations manual', () => {
  const machines = new Machines();
  afterAll(() => machines[Symbol.asyncDispose]());
  // A small quota can be exhausted quickly. Long timeouts avoid spurious elections on a busy machine.
  Object.assign(machines.settings, {
    QUORATE_QUOTA_BYTES: '1MiB',
    QUORATE_ELECTION_TIMEOUT_MS: '1000',
    QUORATE_HEARTBEAT_INTERVAL_MS: '100',
  });

  const done = new Set<Block>();
  /** Runs the blocks below a heading in order. `then` performs the manual step between the first and second block. */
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
  /** Runs commands on a machine, expects them to succeed, and returns their output. */
  async function on(machine: string, commands: string): Promise<string> {
    const { status, said } = await machines.shell(machine, `set -e\n${commands}`);
    expect(status, said).toBe(0);
    return said;
  }
  /** Kills a machine's node without a graceful shutdown. */
  const crash = (machine: string): Promise<string> =>
    on(
      machine,
      'kill -9 $(systemctl show quorate)\nwhile kill -0 $(systemctl show quorate) 2>/dev/null; do sleep 0.05; done',
    );

  const files = deployment.filter(({ file }) => file !== undefined);
  /** Writes a machine's configuration files, substituting its own `name` and `host`. */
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

  test('deployment', async () => {
    await follow(deployment, 'systemd');
    await follow(nodes, 'Options');
    await follow(troubleshooting, 'First steps');
  });

  test.each([
    [monitoring, 'Health checks'],
    [monitoring, 'May I stop this node?'],
    [monitoring, 'Alerts'],
    [monitoring, 'CRDT stores'],
    [nodes, 'Compact history'],
    [client, 'Leases'],
    [client, 'Transactions'],
    [nodes, 'Restart the cluster'],
    [deployment, 'Upgrade a cluster'],
    [nodes, 'Add a member'],
    [nodes, 'Remove a member'],
    [nodes, "Change a member's address"],
    [nodes, 'Transfer leadership'],
  ])('routine task %#', (blocks, heading) => follow(blocks, heading));
  test('every metric in the alert rules is exported', async () => {
    const rules = monitoring.find(({ language }) => language === 'yaml')!.text;
    const metrics = await on('a', `curl -s http://${machines.address('a')}:7411/metrics`);
    const watched = [...rules.matchAll(/quorate_\w+/g)].map(([name]) => name);
    expect(watched.filter((name) => !metrics.includes(`# HELP ${name.replace(/_bucket$/, '')} `))).toEqual([]);
  });
  describe('troubleshooting', () => {
    test('no leader', async () => {
      await crash('b');
      await crash('c');
      await follow(troubleshooting, 'No leader');
    });
    test('the quota is exceeded', async () => {
      await on('a', 'quorate member lead a');
      await on('a', 'head -c 400000 /dev/zero > large; for i in 1 2 3; do quorate put logs/$i - < large; done');
      await follow(troubleshooting, 'Quota exceeded');
    });
    test('a disk is full or fails', async () => {
      // Simulate the crash that a disk failure causes. Real disk failures are tested in disk.test.ts.
      await crash('b');
      await follow(troubleshooting, 'Disk full or failing');
    });
    test('a disk was replaced', async () => {
      await crash('b');
      wipe('b');
      await follow(troubleshooting, 'Replace a disk');
      // A node with an empty disk must log that it does not vote yet, as "A node does not vote" states.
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
    test('clients are rejected', () => follow(troubleshooting, 'Clients are rejected'));
    test('writes are slow', () => follow(troubleshooting, 'Slow writes'));
    test('a lock is never released', async () => {
      const holder = machines.shell('b', 'exec quorate lock jobs/nightly');
      await on('a', 'until quorate lock jobs/nightly --show; do :; done');
      const next = machines.shell('c', 'exec quorate lock jobs/nightly -- echo mine');
      await follow(troubleshooting, 'A lock is never released');
      expect((await holder).said).toContain('no longer held');
      expect((await next).said).toBe('mine\n');
    });
    test('backup and restore', async () => {
      await follow(backups, 'Back up');
      await follow(backups, 'Restore');
      await follow(backups, 'Snapshots of the core');
    });
    test('quorum is permanently lost', async () => {
      await prepareOthers();
      await on('a', 'quorate member lead a');
      for (const machine of ['b', 'c']) {
        await crash(machine);
        wipe(machine);
      }
      await follow(troubleshooting, 'Recover from quorum loss');
    });
    test('a member is permanently lost', async () => {
      await crash('c');
      wipe('c');
      // The page tells the reader to set up the new machine like the others.
      await prepare('d', '10.0.0.4');
      await follow(troubleshooting, 'Replace a lost member');
    });
  });

  test('output that differs from the page fails the test', async () => {
    const block = { ...monitoring[0]!, machines: ['a'], text: 'echo 3 deleted; false' };
    await machines.carryOut({ ...block, output: '12 deleted' });
    await expect(machines.carryOut({ ...block, output: '3 kept' })).rejects.toThrow(/monitoring.md:/);
    await expect(machines.carryOut({ ...block, output: undefined })).rejects.toThrow(/status 1/);
  });
  test('every code block in the manual was run', () => {
    const all = [troubleshooting, deployment, nodes, client, monitoring, backups].flat();
    expect(all.filter((block) => !done.has(block)).map(({ place }) => place)).toEqual([]);
  });
});
