/** Applies the coordinator's codec to stored responses. */
import type { Claim } from '../../../../features/once/claims.ts';
import type { Values } from '../../../../runtime/values/values.ts';

/** Takes a stored response or a claim. Throws if the response cannot be decoded. */
export function withCodec<C extends Claim>(values: Values, found: string | C): string | C {
  if (typeof found === 'string') return values.unseal(found);
  if (!values.hasCodec) return found;
  const keep: Claim['keep'] = async (reply, instead) => {
    let sealed: string;
    try {
      sealed = values.seal(reply);
    } catch (error) {
      // The handler has run, so the key must not become free. The fallback contains no data of the application.
      await (instead === undefined ? found.drop(error) : found.keep(instead));
      throw error;
    }
    return found.keep(sealed, instead);
  };
  return { ...found, keep };
}
