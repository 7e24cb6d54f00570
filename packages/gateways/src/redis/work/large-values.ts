/**
 * Does in slices, ahead of a command, the work on a large collection that the command would otherwise do in one piece.
 */
import { extractKeys, keySpecOf } from '../commands/key-specs.ts';
import type { GatewayContext } from '../context.ts';
import { toBinary } from '../data/keyspace.ts';
import { COST_MAX } from './cost.ts';
import { runRemaining } from './run-sliced.ts';

/** The commands that use the sorted order of a collection. */
const USES_ORDER = /^(B?[LR](?!ENAME)|B?Z(?!ADD|INCRBY|M?SCORE|REM$|SCAN)|[SH]RAND|SPOP|SCARD|HLEN|COPY)/;

/**
 * Builds the order of a large collection that a command needs, or purges an expired one that it would overwrite.
 * Returns undefined if there is nothing to do.
 */
export function prepareLargeValues(
  gateway: GatewayContext,
  commands: readonly { readonly name: string; readonly args: readonly Uint8Array[] }[],
): Promise<unknown> | undefined {
  const { keyspace, node } = gateway;
  for (const { name, args } of commands) {
    const spec = keySpecOf(name);
    if (spec === undefined || args.length > COST_MAX) continue;
    for (const key of extractKeys(spec, args).map(toBinary)) {
      if (!keyspace.isLarge(key)) continue;
      if (keyspace.has(key)) {
        if (USES_ORDER.test(name) && !keyspace.hasOrder(key))
          return runRemaining({ gateway }, keyspace.buildOrder(key), undefined);
        // While this node is behind, the TTL may have been extended. A node that cannot write lets the command fail.
      } else if (!spec.reads && !node.isBehind && keyspace.canPurge(key))
        return runRemaining({ gateway }, keyspace.purge(key), undefined);
    }
  }
  return undefined;
}
