import { settingKeys } from 'quorate/internal/config/setting-table';
import { CLIENT_VARIABLES, refuseMisspeltVariables } from 'quorate/internal/config/variables';
import { variableName } from './load-settings.ts';

/** Every variable that a command reads. */
export const VARIABLES: readonly string[] = [
  ...settingKeys.map(variableName),
  ...CLIENT_VARIABLES,
  'QUORATE_ENGINE',
  'QUORATE_DATA_ENDPOINTS',
  'QUORATE_CELLS_CONFIG',
  'QUORATE_DASHBOARD_PASSWORD',
  'QUORATE_DASHBOARD_TOKEN',
  'QUORATE_FROM_REDIS',
];

/** Throws a `SettingsError` for a variable that nearly matches one of them. */
export function checkVariables(environment: Readonly<Record<string, string | undefined>>): void {
  refuseMisspeltVariables(environment, VARIABLES);
}
