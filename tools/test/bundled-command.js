/** Runs the `quorate` command from `dist`, as an installed package does. */
const { main } = await import(new URL('../../dist/command.js', import.meta.url).href);

await main(process.argv);
