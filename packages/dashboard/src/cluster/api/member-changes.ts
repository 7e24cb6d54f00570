/** Membership changes and leadership transfers, which any member accepts. */
import { findAddress } from '@quorate/cluster/client';
import type { Core } from '@quorate/cluster/core';

/** Generous, because a change takes several round trips and disk syncs. */
const TIMEOUT_MS = 20_000;

/**
 * Handles `POST /members`. The body is `{"change": "lead", "id": 7}`, the same with `remove` or `promote`, or
 * `{"change": "add", "name": "d", "address": "10.0.0.4:7410"}`, which adds a learner.
 *
 * @throws TypeError that names the invalid field.
 */
export async function changeMembers(core: Core, asked: Readonly<Record<string, unknown>>): Promise<unknown> {
  const { change, id, name, address } = asked;
  const options = { timeoutMs: TIMEOUT_MS };
  if (change === 'add') {
    if (typeof name !== 'string' || name.trim() === '') throw new TypeError('name: expected a non-empty string');
    if (typeof address !== 'string' || findAddress(address) === undefined)
      throw new TypeError(`address: expected host:port, got ${JSON.stringify(address)}`);
    return core.addMember({ name, peerAddress: address, clientUrls: [] }, { ...options, learner: true });
  }
  if (typeof id !== 'number' || !core.members.some((member) => member.id === id))
    throw new TypeError(`id: no member has the id ${JSON.stringify(id)}`);
  switch (change) {
    case 'lead':
      await core.moveLeader(id, options);
      return {};
    case 'remove':
      await core.removeMember(id, options);
      return {};
    case 'promote':
      await core.promoteMember(id, options);
      return {};
    default:
      throw new TypeError(`change: expected lead, remove, promote or add, got ${JSON.stringify(change)}`);
  }
}
