/** The loggers that Jepsen uses for operations: `jepsen.util` until 2026, `jepsen.print` since. */
const LOGGERS: ReadonlySet<string> = new Set(['jepsen.util', 'jepsen.print']);
const OPERATION = /^(?::?[\w.-]+\s+:\S|(?:"[^"]*"|\S+)\s+:(?:invoke|ok|fail|info)\s)/;

/** The log line formats that Jepsen has used, oldest first. */
const PATTERNS: readonly RegExp[] = [
  // INFO  jepsen.util - message
  /^(?:\S+ \S+ )?(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\s+(?<logger>\S+)\s+-\s+(?<text>.*)$/,
  // INFO [2017-03-30 15:28:17,423] jepsen worker 2 - jepsen.util message
  /^(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\s+\[\d[^\]]*\]\s+.*?\s-\s(?<logger>\S+)(?:\s+(?<text>.*))?$/,
  // 2024-05-01 15:28:17,423{GMT}	INFO	[jepsen worker 2] jepsen.util: message; on the console without the time
  /^(?:\S+ \S+\s+)?(?:TRACE|DEBUG|INFO|WARN|ERROR|FATAL)\s+\[[^\]]*\]\s+(?<logger>\S+):(?:\s+(?<text>.*))?$/,
];

export interface Message {
  readonly text: string;
  readonly isOperation: boolean;
}

/** Extracts the message from a log line or a `history.txt` line. Returns undefined for any other line. */
export function messageOf(line: string): Message | undefined {
  if (/^(?:"[^"]*"|[^\s{[("]\S*)\s+:(?:invoke|ok|fail|info)\s/.test(line)) return { text: line, isOperation: true };
  const { logger, text = '' } = fieldsOf(line) ?? {};
  if (logger === undefined) return undefined;
  return { text, isOperation: LOGGERS.has(logger) && OPERATION.test(text) };
}

function fieldsOf(line: string): { readonly logger?: string; readonly text?: string } | undefined {
  if (line.startsWith('{"')) return fromJson(line);
  for (const pattern of PATTERNS) {
    const match = pattern.exec(line);
    if (match !== null) return match.groups;
  }
  return undefined;
}

/** Parses a line written with `:logging-json? true`. */
function fromJson(line: string): { readonly logger: string; readonly text: string } | undefined {
  try {
    const { logger_name: logger, message: text } = JSON.parse(line) as Record<string, unknown>;
    return typeof logger === 'string' && typeof text === 'string' ? { logger, text } : undefined;
  } catch {
    return undefined;
  }
}
