import { globOf } from '../../data/glob.ts';
import { nameOf } from '../../data/keyspace.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import type { Caller, Commands } from '../command.ts';

export const subscribing: Commands = {
  PUBLISH: {
    arity: 3,
    run: ([channel, message], { port }) => port.channels.publish(nameOf(channel!), nameOf(message!)),
  },
  SUBSCRIBE: { arity: -2, run: (names, { subscriptions }) => void subscriptions.add('channel', names.map(nameOf)) },
  UNSUBSCRIBE: {
    arity: -1,
    run: (names, { subscriptions }) => void subscriptions.remove('channel', names.map(nameOf)),
  },
  PSUBSCRIBE: { arity: -2, run: (names, { subscriptions }) => void subscriptions.add('pattern', names.map(nameOf)) },
  PUNSUBSCRIBE: {
    arity: -1,
    run: (names, { subscriptions }) => void subscriptions.remove('pattern', names.map(nameOf)),
  },
  PUBSUB: { arity: -2, run: listened },
};

/** Of this node's clients. */
function listened([what, ...names]: readonly Uint8Array[], { port: { channels } }: Caller): Reply {
  switch (nameOf(what!).toUpperCase()) {
    case 'CHANNELS':
      return channels.names('channel').filter(globOf(names[0] === undefined ? '*' : nameOf(names[0])));
    case 'NUMSUB':
      return names.flatMap((name) => [name, channels.count('channel', nameOf(name))]);
    case 'NUMPAT':
      return channels.names('pattern').length;
    case 'SHARDCHANNELS':
    case 'SHARDNUMSUB':
      return [];
    default:
      throw new Refusal('ERR of PUBSUB there are CHANNELS, NUMSUB and NUMPAT');
  }
}
