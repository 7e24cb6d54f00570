import { attendHistory } from './attend.ts';
import { escapeHtml } from './escape-html.ts';
import { HISTORY_STYLE } from './style.ts';

/** Wraps the HTML `body` in a self-contained page. */
export const page = (title: string, body: string): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)}</title>
<style>${HISTORY_STYLE}</style>
</head>
<body>
${body}
<script>(${attendHistory})(document)();</script>
</body>
</html>
`;
