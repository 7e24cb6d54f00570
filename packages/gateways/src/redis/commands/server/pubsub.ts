import { compileGlob, patternsCost } from '../../data/glob.ts';
import { toBinary } from '../../data/keyspace.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import type { CommandContext, Commands } from '../command.ts';

export const pubsub: Commands = {
  PUBLISH: {
    arity: 3,
    run: ([channel, message], { gateway }) => gateway.channels.publish(toBinary(channel!), toBinary(message!)),
  },
  SUBSCRIBE: {
    arity: -2,
    cost: (names) => names.length,
    run: (names, { subscriptions }) => void subscriptions.add('channel', names.map(toBinary)),
  },
  UNSUBSCRIBE: {
    arity: -1,
    cost: (names) => names.length,
    run: (names, { subscriptions }) => void subscriptions.remove('channel', names.map(toBinary)),
  },
  PSUBSCRIBE: {
    arity: -2,
    cost: patternsCost,
    run: (names, { subscriptions }) => void subscriptions.add('pattern', names.map(toBinary)),
  },
  PUNSUBSCRIBE: {
    arity: -1,
    cost: (names) => names.length,
    run: (names, { subscriptions }) => void subscriptions.remove('pattern', names.map(toBinary)),
  },
  PUBSUB: { arity: -2, cost: (names) => names.length, run: introspect },
};

/** `PUBSUB` reports only on this node's clients. */
function introspect([subcommand, ...names]: readonly Uint8Array[], { gateway: { channels } }: CommandContext): Reply {
  switch (toBinary(subcommand!).toUpperCase()) {
    case 'CHANNELS':
      return channels.names('channel').filter(compileGlob(names[0] === undefined ? '*' : toBinary(names[0])));
    case 'NUMSUB':
      return names.flatMap((name) => [name, channels.count('channel', toBinary(name))]);
    case 'NUMPAT':
      return channels.names('pattern').length;
    case 'SHARDCHANNELS':
    case 'SHARDNUMSUB':
      return [];
    default:
      throw new ErrorReply('ERR unknown subcommand: PUBSUB supports CHANNELS, NUMSUB and NUMPAT');
  }
}
