/**
 * Encodes a name as one ASCII path segment. The result is never empty, `.` or `..`, has no slash, and is distinct for
 * distinct names.
 */
export const pathPart = (name: string): string => `=${encodeURIComponent(name).replaceAll('.', '%2E')}`;

export const nameOf = (part: string): string => decodeURIComponent(part.slice(1));
