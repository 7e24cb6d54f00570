/** Any name as one part of a path: never empty, never `.` or `..`, without a slash, and none is another one. ASCII, which ZooKeeper and URLs ask for. */
export const pathPart = (name: string): string => `=${encodeURIComponent(name).replaceAll('.', '%2E')}`;

export const nameOf = (part: string): string => decodeURIComponent(part.slice(1));
