/**
 * The `prepare` script. When npm installs Quorate from git, it runs `npm install` in the clone, and then packs the
 * clone without running `prepack`. `npm ci` only sets up a checkout, which needs no bundle.
 */
if (process.env['npm_command'] !== 'ci') await import('./main.js');
