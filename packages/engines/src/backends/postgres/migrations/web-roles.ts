/** A query for the roles under which REST gateways (Supabase, Neon, PostgREST) run requests from the internet. */
export const WEB_ROLES = `select oid from pg_roles
      where rolname in ('anon', 'anonymous', 'authenticated', 'web_anon') and rolname not in (current_user, session_user)`;
