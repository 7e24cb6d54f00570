/** Unsaved edits. They outlive their editor, so that following a link loses nothing. */
import { type Signal, signal } from '@preact/signals';
import type { Key } from '../calls/key.ts';
import type { Entry } from './entry.ts';

export interface Draft {
  /** The version that was being edited. */
  readonly entry: Entry;
  readonly text: string;
}

export const drafts: Map<Key, Draft> = new Map();

/** Stores a draft, or with undefined discards it. While there is one, the browser asks before it leaves the page. */
export function setDraft(key: Key, draft: Draft | undefined): void {
  if (draft === undefined) drafts.delete(key);
  else drafts.set(key, draft);
  guardUnload();
}

/** The open form of a new key. There is one for all levels, because its name may be any key. */
export const newKey: {
  readonly isOpen: Signal<boolean>;
  readonly name: Signal<string>;
  readonly value: Signal<string>;
} = {
  isOpen: signal(false),
  name: signal(''),
  value: signal(''),
};

export function guardUnload(): void {
  const hasNewKey = newKey.isOpen.value && newKey.value.value !== '';
  if (hasNewKey || drafts.size > 0) addEventListener('beforeunload', askFirst);
  else removeEventListener('beforeunload', askFirst);
}

const askFirst = (event: Event): void => event.preventDefault();
