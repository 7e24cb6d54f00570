/** Keeps writes without `tx` out of the application's transaction, if the coordinator has only that connection. */
import { insideTransaction } from '../../sql/single-connection.ts';
import { checkedSender, type Sender, statusOf } from './checked-sender.ts';

/** Matches Quorate's statements that change rows, directly or through a function. */
const WRITE =
  /^(?:\/\*.*?\*\/ )?\s*(?:insert|update|delete|call|(?:select|with)\b.*\b(?:insert into|update|delete from|quorate_(?!queue_batched_jobs)\w+\())/s;

/** `prepare()` may run in the transaction of a migration tool. */
const isWrite = (text: string): boolean =>
  WRITE.test(text.replaceAll(/'[^']*'/g, '')) && !text.includes('quorate_migration');

/** Returns the client for a statement that must be sent immediately. It refuses a write inside a transaction. */
export function outsideTransaction<Client extends object>(client: Client, text: string): Client | Sender {
  const refusal = (status: unknown): Error | undefined =>
    (status === 'T' || status === 'E') && isWrite(text) ? insideTransaction('PostgreSQL') : undefined;
  const checked = checkedSender(client, refusal);
  if (checked !== undefined) return checked;
  const error = refusal(statusOf(client));
  if (error !== undefined) throw error;
  return client;
}
