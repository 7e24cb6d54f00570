/** Routes the warnings about a client of the application, which several coordinators may share. */
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { type WarningOptions, Warnings } from '../../../runtime/warnings.ts';

class Destination {
  warnings = new Warnings();
}

/** The most recent coordinator that has a `logger` or `onWarning` receives the warnings about these clients. */
export function routeWarnings(options: WarningOptions, ...clients: readonly unknown[]): void {
  if (options.logger === undefined && options.onWarning === undefined) return;
  const warnings = new Warnings(options);
  for (const client of clients)
    if (Object(client) === client) stateOf(client as object, Destination).warnings = warnings;
}

export const warningsAbout = (client: object): Warnings => stateOf(client, Destination).warnings;
