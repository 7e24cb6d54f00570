import { DiskError, type Env } from '@quorate/env';
import type { MemberRecord } from '../../protocol/requests.ts';
import { readText, replaceText } from '../../storage/text-file.ts';

const FILE = 'members.json';

/**
 * Caches the member list next to the log. After a restart of the whole cluster, members need each other's addresses to
 * form the majority that lets them replay the log. The log overrides the file, so a missing or damaged file is not an
 * error.
 */
export class MembersFile {
  readonly #env: Pick<Env, 'disk' | 'log'>;
  readonly #directory: string;
  #wanted: readonly MemberRecord[] | undefined;
  /** The file's content, or `undefined` if unknown. */
  #saved: string | undefined;
  #writing: Promise<void> | undefined;

  constructor(env: Pick<Env, 'disk' | 'log'>, directory: string) {
    this.#env = env;
    this.#directory = directory;
  }

  async read(): Promise<readonly MemberRecord[]> {
    try {
      const text = await readText(this.#env.disk, `${this.#directory}/${FILE}`);
      return text === undefined ? [] : parse(text);
    } catch (error) {
      this.#env.log.warn('cannot read members.json, ignoring it', { reason: String(error) });
      return [];
    }
  }

  /** Saves the list in the background. Concurrent saves are coalesced, and an unchanged list is not written again. */
  save(members: readonly MemberRecord[]): void {
    this.#wanted = members;
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined;
    });
  }

  async close(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    for (let next = this.#take(); next !== undefined; next = this.#take()) {
      const text = JSON.stringify(next);
      if (text === this.#saved) continue;
      this.#saved = undefined;
      try {
        await replaceText(this.#env.disk, this.#directory, FILE, text);
        this.#saved = text;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        this.#env.log.warn('cannot write members.json', { reason: error.message });
      }
    }
  }

  #take(): readonly MemberRecord[] | undefined {
    const wanted = this.#wanted;
    this.#wanted = undefined;
    return wanted;
  }
}

function parse(text: string): readonly MemberRecord[] {
  const parsed: unknown = JSON.parse(text);
  if (!Array.isArray(parsed)) throw new TypeError('the file does not contain a JSON array');
  return parsed.filter(isMember);
}

function isMember(value: unknown): value is MemberRecord {
  const { id, name, peerAddress, clientUrls } = value as Partial<MemberRecord>;
  return (
    Number.isSafeInteger(id) && typeof name === 'string' && typeof peerAddress === 'string' && Array.isArray(clientUrls)
  );
}
