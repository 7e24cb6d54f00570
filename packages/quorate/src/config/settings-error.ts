/** A setting that cannot be used: the message names the key, where it came from, what it held and what is expected. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
}
