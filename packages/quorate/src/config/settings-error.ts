/** An invalid setting. The message names the setting, its source, its value and what was expected. */
export class SettingsError extends Error {
  override readonly name = 'SettingsError';
}
