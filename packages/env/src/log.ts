export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** A structured logger. The methods resemble pino's, but take the message first. */
export interface Log {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}
