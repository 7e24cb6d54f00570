import { toBinary } from '../../data/keyspace.ts';
import { ErrorReply, OK } from '../../resp/reply.ts';
import { type Commands, consistentKeyHint } from '../command.ts';

const NEEDS_CONSISTENT_KEYS = 'ERR WATCH needs coordination, but every node accepts writes independently: ';
const ALTERNATIVE = 'use a cluster transaction (etcdctl txn)';

export const transactions: Commands = {
  MULTI: {
    arity: 1,
    runsInMulti: true,
    run: (_args, { transaction }) => {
      transaction.begin();
      return OK;
    },
  },
  EXEC: {
    arity: 1,
    runsInMulti: true,
    run: (_args, { transaction, gateway, login }) => transaction.execute(gateway, login),
  },
  DISCARD: {
    arity: 1,
    runsInMulti: true,
    run: (_args, { transaction }) => {
      transaction.discard('DISCARD');
      return OK;
    },
  },
  WATCH: {
    arity: -2,
    runsInMulti: true,
    blocksConnection: true,
    run: async (names, { gateway, transaction, login }) => {
      if (transaction.isOpen) throw new ErrorReply('ERR WATCH inside MULTI is not allowed');
      const keys = names.map(toBinary);
      if (!keys.every((key) => gateway.consistent?.holds(key)))
        throw new ErrorReply(NEEDS_CONSISTENT_KEYS + consistentKeyHint(gateway) + ALTERNATIVE);
      const revisions = await gateway.consistent!.revisionsOf(keys, login);
      for (const [key, revision] of revisions)
        if (!transaction.watched.has(key)) transaction.watched.set(key, revision);
      return OK;
    },
  },
  UNWATCH: {
    arity: 1,
    run: (_args, { transaction }) => {
      transaction.watched.clear();
      return OK;
    },
  },
};
