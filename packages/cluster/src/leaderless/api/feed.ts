import { Feed as AnyFeed } from '@quorate/patterns/channels';
import { CoreError } from '../../protocol/errors.ts';

export class Feed<T> extends AnyFeed<T> {
  /** `what` names the subscription in error messages. `ended` is called once. */
  constructor(what: string, ended: () => void) {
    const tooSlow = (heldMax: number): CoreError =>
      new CoreError(
        'unavailable',
        `${what}: the buffer of ${heldMax} unread items is full: read faster, or subscribe again`,
      );
    super({ ended, tooSlow });
  }
}
