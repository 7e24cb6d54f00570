/** Applies the coordinator's codec to stored responses. */
import type { Claim } from '../../../../features/once/claims.ts';
import type { Context } from '../../../../runtime/context.ts';
import { awaitCodec } from '../../../../runtime/values/await-codec.ts';
import { TOO_LARGE } from '../problems.ts';
import { storedForm } from './stored-response.ts';

/** Takes a stored response or a claim. Throws if the response cannot be decoded. */
export function withCodec<C extends Claim>(
  context: Pick<Context<unknown>, 'env' | 'shutdown' | 'values'>,
  found: string | C,
): string | C {
  const { values } = context;
  if (typeof found === 'string') return values.unseal(found);
  if (!values.hasCodec) return found;
  const keep: Claim['keep'] = async (reply, instead) => {
    let sealed: readonly [string, string | undefined];
    try {
      sealed = await awaitCodec(context, () => [values.seal(reply), instead && values.seal(instead)] as const);
    } catch (error) {
      // The handler has run, so the key must not become free. Unlike `instead`, this has no digest of an upload.
      await (instead === undefined ? found.drop(error) : found.keep(storedForm(TOO_LARGE)));
      throw error;
    }
    return found.keep(...sealed);
  };
  return { ...found, keep };
}
