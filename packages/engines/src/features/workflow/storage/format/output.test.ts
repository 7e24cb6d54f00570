import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { simulated } from '../../workflow.fixture.ts';
import type { Port } from '../run-store.ts';

const records: unknown[] = JSON.parse(readFileSync(new URL('testdata/output.json', import.meta.url), 'utf8'));

test('a stored output is read from a stored position, and continued', () =>
  simulated(async ({ shared, backend }) => {
    const chats = shared.workflow('chats', (wf) => wf.step('more', ({ emit }) => emit(' Bye.')));
    await chats.start('a', undefined);
    const port = backend.queues as Port;
    const claim = { claimId: 'c'.repeat(24), isRepeat: false, limit: 1, ttlMs: 1000, acceptsSuspect: false };
    const { jobs } = await port.exchange('workflow/chats', [], { ...claim, versions: [1] });
    const held = { id: jobs[0]!.id, claimId: claim.claimId };
    for (const [position, record] of records.entries())
      await port.appendOutput('workflow/chats', [{ ...held, position, record: JSON.stringify(record) }], 1000);
    chats.work();
    let text = '';
    for await (const { value } of chats.output('a', { after: '0-0a1b2c3d-1' })) text += value;
    expect(text).toBe('its way. Bye.');
  }));
