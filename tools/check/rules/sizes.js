import { posix } from 'node:path';
import { isSource } from '../layout.js';

/** @import { Problem, Rule } from '../types.ts' */

const LINES_MAX = 500;
const BYTES_MAX = 1 << 20;
const FOLDER_FILES_MAX = 25;
const EXCEPTIONS = 'tools/check/file-length-exceptions.json';

/** Markdown, and the tests and fixtures beside the modules of a package, do not count towards a folder's limit. */
const NOT_COUNTED = /\.md$|^packages\/.*\.(test|fixture)\.ts$/;

/** Limits the length of source files, the size of tracked files and the number of files in a folder. @type {Rule} */
export const sizes = {
  name: 'sizes',
  check(repo) {
    const reasons = repo.json(EXCEPTIONS) ?? {};
    const tooLong = new Map(
      repo.paths
        .filter(isSource)
        .map((path) => /** @type {const} */ ([path, repo.text(path).trimEnd().split('\n').length]))
        .filter(([, lines]) => lines > LINES_MAX),
    );
    /** @type {Problem[]} */
    const problems = [];
    for (const [path, lines] of tooLong) {
      if (typeof reasons[path] === 'string' && reasons[path].length >= 20) continue;
      const message = `${lines} lines, of at most ${LINES_MAX}: split the file, or give a reason in ${EXCEPTIONS}`;
      problems.push({ path, line: 0, message });
    }
    for (const path of Object.keys(reasons)) {
      if (!tooLong.has(path))
        problems.push({ path: EXCEPTIONS, line: 0, message: `${path} is not too long any more; remove its reason` });
    }
    for (const path of repo.paths) {
      const bytes = repo.sizeBytes(path);
      if (bytes > BYTES_MAX)
        problems.push({ path, line: 0, message: `${bytes} bytes, of at most ${BYTES_MAX}: do not track it` });
    }
    const counted = repo.paths.filter((path) => !NOT_COUNTED.test(path));
    for (const [path, { length }] of Map.groupBy(counted, posix.dirname)) {
      if (length <= FOLDER_FILES_MAX) continue;
      const message = `${length} files, of at most ${FOLDER_FILES_MAX}: group them in subfolders by topic`;
      problems.push({ path, line: 0, message });
    }
    return problems;
  },
};
