/** Lets a transaction of PGlite also take the calls of a `pg` client, so that ORMs run in it as they do in production. */

type Parser = (text: string) => unknown;
type Callback = (error: unknown, result?: unknown) => void;

interface QueryConfig {
  readonly text: string;
  readonly values?: unknown[];
  readonly rowMode?: 'array';
  readonly types?: { getTypeParser(oid: number, format: 'text'): Parser };
}

interface Transaction {
  query(text: string, params?: unknown[], options?: object): Promise<unknown>;
  exec(text: string, options?: object): Promise<unknown[]>;
}

/** @param db The database, which lists the types that it would parse itself. */
export function asPgClient<Tx extends Transaction>(tx: Tx, db: object): Tx {
  const send = async (statement: string | QueryConfig, params?: unknown[], options?: object): Promise<unknown> => {
    const config: QueryConfig = typeof statement === 'string' ? { text: statement } : statement;
    const { text, values, rowMode, types } = config;
    const parsers = types && parsersOf(types, Object.keys(Object(db).parsers ?? {}));
    const all = { ...(rowMode && { rowMode }), ...(parsers && { parsers }), ...options };
    const parameters = params ?? values ?? [];
    if (parameters.length > 0 || !text.includes(';')) return tx.query(text, parameters, all);
    // Without parameters, `pg` accepts several statements, and then returns an array.
    const results = await tx.exec(text, all);
    return results.length === 1 ? results[0] : results;
  };
  const query = (...parameters: unknown[]): Promise<unknown> | undefined => {
    const callback = typeof parameters.at(-1) === 'function' ? (parameters.pop() as Callback) : undefined;
    const sent = send(...(parameters as Parameters<typeof send>));
    if (callback === undefined) return sent;
    sent.then((result) => callback(null, result), callback);
    return undefined;
  };
  // The transaction ends with its callback, so there is nothing to release.
  return Object.assign(Object.create(tx), { query, release() {} });
}

const parsersOf = (types: NonNullable<QueryConfig['types']>, oids: readonly string[]): Record<string, Parser> =>
  Object.fromEntries(oids.map((oid) => [oid, (text: string) => types.getTypeParser(Number(oid), 'text')(text)]));
