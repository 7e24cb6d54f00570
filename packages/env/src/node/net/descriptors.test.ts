import type { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { descriptorBounds, hasDescriptorFor } from './descriptors.ts';

test('rejects clients first, then probes, then peers, and reserves descriptors for files', () => {
  expect(descriptorBounds(20_000)).toEqual({ client: 19_850, first: 19_900, probe: 19_925, peer: 19_950 });
  expect(descriptorBounds(300)).toEqual({ client: 200, first: 234, probe: 250, peer: 267 });
  expect(descriptorBounds(Number.POSITIVE_INFINITY).client).toBe(Number.POSITIVE_INFINITY);
});

test('accepts a connection whose descriptor is low or unknown', () => {
  const numbered = (fd?: number) => ({ _handle: { fd } }) as unknown as Socket;
  expect(hasDescriptorFor('client', numbered(20))).toBe(true);
  expect(hasDescriptorFor('client', numbered())).toBe(true);
  expect(hasDescriptorFor('client', { _handle: null } as unknown as Socket)).toBe(true);
  if (process.platform === 'linux') expect(hasDescriptorFor('peer', numbered(2 ** 31))).toBe(false);
});
