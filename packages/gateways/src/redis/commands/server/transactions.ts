import { nameOf } from '../../data/keyspace.ts';
import { OK, Refusal } from '../../resp/reply.ts';
import { beginWith, type Commands } from '../command.ts';

const NOT_WATCHED = 'ERR whether a key has changed elsewhere cannot be known where every node answers by itself: ';
const OR_CLUSTER = 'use a transaction of the cluster (etcdctl txn)';

export const transactions: Commands = {
  MULTI: {
    arity: 1,
    isImmediate: true,
    run: (_args, { transaction }) => {
      transaction.begin();
      return OK;
    },
  },
  EXEC: {
    arity: 1,
    isImmediate: true,
    run: (_args, { transaction, port, login }) => transaction.execute(port.consistent, login),
  },
  DISCARD: {
    arity: 1,
    isImmediate: true,
    run: (_args, { transaction }) => {
      transaction.discard('DISCARD');
      return OK;
    },
  },
  WATCH: {
    arity: -2,
    isImmediate: true,
    isAwaited: true,
    run: async (names, { port, transaction, login }) => {
      if (transaction.isOpen) throw new Refusal('ERR WATCH inside MULTI is not allowed');
      const keys = names.map(nameOf);
      if (!keys.every((key) => port.consistent?.holds(key)))
        throw new Refusal(NOT_WATCHED + beginWith(port) + OR_CLUSTER);
      const revisions = await port.consistent!.revisionsOf(keys, login);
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
