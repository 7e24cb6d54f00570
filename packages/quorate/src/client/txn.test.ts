import * as requests from '@quorate/cluster/client/requests';
import { expect, test } from 'vitest';
import * as root from '../index.ts';

test.each(['get', 'put', 'remove', 'value', 'version', 'createRevision', 'modRevision', 'present', 'absent'] as const)(
  'txn.%s is the builder of the cluster client',
  (name) => {
    const builder = { ...requests }[name];
    expect(root.txn[name]).toBe(builder);
  },
);
