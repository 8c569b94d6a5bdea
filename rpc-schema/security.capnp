@0xc7a41e5b93d0f826;
# Machines, invitations and the cluster's authority (docs/design/security.md).

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

interface Security {
  # Of one member. All calls answer NOT_LEADER unless it leads. AGAIN: repeat the call in a moment.
  # `text` says what was done, or why not and what to do. INVAL: the cluster's mode does not allow it, or an argument is wrong.

  enroll @0 (secret :Data, publicKey :Data, name :Text)
      -> (err :T.Errno, text :Text, certificates :List(Data), role :T.Role, restrictions :T.Restrictions, leader :List(Text));
  # Spends an invitation; the same key may ask again. ACCESS: the invitation is unknown, used or expired, or the key is revoked.
  # certificates: the machine's, then the authorities'. leader: with NOT_LEADER, its addresses if they are known.
  leave @1 () -> (err :T.Errno, text :Text);
  # Revokes the caller's own key, after its machine has joined again with another. The connection may end before the answer.
  # BUSY: a client's key has a session from another address.

  invite @2 (role :T.Role, restrictions :T.Restrictions, count :UInt32, seconds :UInt32)
      -> (err :T.Errno, text :Text, invitation :Text);
  # role: server or client; a client with restrictions is restricted. restrictions.path is resolved here: NO_ENT, NOT_DIR.
  revoke @3 (machine :Text, planOnly :Bool, force :Bool, keepKey :Bool) -> (err :T.Errno, text :Text, phrase :Text);
  # machine: its name, or at least 8 characters of its id. NO_ENT. BUSY: it holds last replicas, which needs `force`. REFUSED: it is the
  # caller's, or the group would lose its quorum. Its name servers leave the group; a leader hands over first and answers NOT_LEADER.
  # Revoking a server rotates the authority unless `keepKey`; `phrase` is then the new recovery phrase. Safe to repeat.
  status @4 () -> (err :T.Errno, text :Text, json :Text);
  # {"schema", "mode", "authority", "keyless": [sentences], "invitations", "machines": [{"id", "name", "role", "revoked", "joined",
  # "revokedAt", "sessions", "stores", "path", "readOnly", "rootSquash", "user"}]}

  prepare @5 () -> (err :T.Errno, text :Text);
  # Begins the conversion of an open cluster. BUSY: a name server is unreachable or too old. Safe to repeat.
  close @6 (force :Bool) -> (err :T.Errno, text :Text, phrase :Text);
  # Ends it. BUSY: `text` names who has not used a key; `force` shuts stores and sessions out. Safe to repeat.
  rotate @7 () -> (err :T.Errno, text :Text, phrase :Text);
  phrase @8 () -> (err :T.Errno, text :Text, phrase :Text);
  token @9 (renew :Bool) -> (err :T.Errno, text :Text, token :Text);
  # For status pages.
  rename @10 (name :Text) -> (err :T.Errno, text :Text);
  # The calling machine. It has no effect before metadata format 8. EXIST: a valid key has that name.
}
