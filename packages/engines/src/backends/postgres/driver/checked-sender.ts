/**
 * Checks the transaction status of a `pg` connection at the moment when a statement is sent. Until then, a `begin` or
 * `rollback` of the application may be queued ahead of it.
 */

/** The part of a client that sends one statement. */
export interface Sender {
  query(text: string, values?: unknown[]): Promise<never>;
}

/** The interface of `pg` for custom queries. If `submit` returns an error, nothing has been sent. */
interface Submittable {
  submit(connection: unknown): Error | null | undefined;
}

type Callback = (error: unknown, result: never) => void;

interface Connection {
  readonly readyForQuery?: boolean;
  readonly pipeline?: boolean;
  readonly constructor: { readonly Query?: new (config: unknown, values: unknown) => Submittable };
  getTransactionStatus?(): unknown;
  query(query: Submittable, callback: Callback): unknown;
}

/** `I` outside a transaction, `T` inside one, and `E` inside a failed one. Undefined if the driver does not tell. */
export const statusOf = (client: object): unknown => (client as Connection).getTransactionStatus?.();

/**
 * Returns the client for the next statement, which must be sent immediately. The statement fails instead with the error
 * that `refusal` returns for the status.
 *
 * Returns undefined if that moment cannot be observed: with `pg.native`, in a busy pipeline, and with other drivers.
 */
export function checkedSender(client: object, refusal: (status: unknown) => Error | undefined): Sender | undefined {
  const connection = client as Connection;
  if (connection.getTransactionStatus === undefined) return undefined;
  if (connection.readyForQuery === true) {
    const error = refusal(statusOf(client));
    return error === undefined ? (client as Sender) : { query: () => Promise.reject(error) };
  }
  const { Query } = connection.constructor;
  if (connection.readyForQuery !== false || connection.pipeline === true || Query === undefined) return undefined;
  return {
    query: (text, values) =>
      new Promise((resolve, reject) => {
        const query = new Query(text, values);
        const submit = query.submit.bind(query);
        query.submit = (wire) => refusal(statusOf(client)) ?? submit(wire);
        Promise.resolve(connection.query(query, (error, result) => (error ? reject(error) : resolve(result)))).catch(
          reject,
        );
      }),
  };
}
