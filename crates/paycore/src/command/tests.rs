use super::*;

/// Visits every leaf command with its full path.
fn leaves(command: &clap::Command, path: &str, see: &mut impl FnMut(&str, &clap::Command)) {
    if command.get_subcommands().next().is_none() {
        see(path, command);
    }
    for sub in command.get_subcommands() {
        leaves(sub, &format!("{path} {}", sub.get_name()), see);
    }
}

#[test]
fn the_commands_fit_together() {
    Cli::command().debug_assert();
}

#[test]
fn every_commands_help_has_an_example_that_parses() {
    let mut count = 0;
    leaves(&Cli::command(), "paycore", &mut |path, command| {
        let after = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        let example =
            after.strip_prefix("Example:\n  ").unwrap_or_else(|| panic!("{path}: no example"));
        assert!(example.starts_with(path), "{path}: the example is of another command: {example}");
        let words = shlex::split(example).unwrap().into_iter().map(std::ffi::OsString::from);
        let parsed = parse(words);
        assert!(parsed.is_ok(), "{path}: {}", parsed.unwrap_err());
        assert!(command.get_about().is_some(), "{path}: no help");
        count += 1;
    });
    assert!(count >= 4, "{count} commands");
}

#[test]
fn every_flag_has_help() {
    leaves(&Cli::command(), "paycore", &mut |path, command| {
        for arg in command.get_arguments() {
            assert!(arg.get_help().is_some(), "{path}: {} has no help", arg.get_id());
        }
    });
}

#[test]
fn connection_flags_become_settings_only_where_a_command_takes_them() {
    let keys = |line: &str| {
        let cli = parse(format!("paycore {line}").split(' ').map(Into::into)).ok()?;
        let flags = cli.command.flags(&cli.connections);
        Some(flags.map(|flags| flags.iter().map(|flag| flag.key).collect::<Vec<_>>().join(" ")))
    };
    let settings = |keys: &str| Some(Some(keys.to_owned()));
    assert_eq!(keys("clock show -e host:1"), settings("client.endpoint"));
    assert_eq!(keys("audit -e host:1 log --tenant 7"), settings("client.endpoint client.tenant"));
    assert_eq!(keys("cluster status --timeout 1s"), Some(None));
    for refused in ["-e host:1 clock show", "clock -e host:1 show", "context list -e host:1"] {
        assert_eq!(keys(refused), None, "{refused}");
    }
}

#[test]
fn a_command_is_the_same_whatever_its_output_and_connection() {
    let typed = |flags: &str| {
        let line = format!("paycore pay acc_a acc_b 1.00 {flags}");
        parse(line.split(' ').map(Into::into)).unwrap().typed
    };
    let first = typed("--currency CNY --card visa");
    let again = typed(
        "-o json --card=visa --currency CNY -e host:1 --timeout 9s --no-wait --idempotency-key k",
    );
    assert_eq!((&again.words, again.idempotency_key.as_deref()), (&first.words, Some("k")));
    assert_eq!(first.idempotency_key, None);
    assert_ne!(typed("--currency CNY --card salary"), first);
}
