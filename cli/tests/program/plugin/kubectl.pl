#!/usr/bin/perl
# A stand-in for kubectl. It runs plugins, prints objects from the files in `objects`, and forwards ports.
use strict;
use IO::Select;
use IO::Socket::INET;

$| = 1;
$SIG{PIPE} = 'IGNORE';
exec 'kubectl-ottla', @ARGV[1 .. $#ARGV] if $ARGV[0] eq 'ottla';

sub text {
    open my $file, '<', $_[0] or return '';
    local $/;
    return <$file>;
}

open my $log, '>>', 'kubectl.log' or die;
print $log "$$ @ARGV\n";
close $log;

my (%options, @words);
while (defined(my $word = shift @ARGV)) {
    if ($word =~ /^--(namespace|context)$/) { $options{$1} = shift @ARGV }
    elsif ($word =~ /^--([^=]+)=?(.*)/) { $options{$1} = $2 }
    else { push @words, $word }
}
my ($verb, $object, $name) = @words;
if ($verb eq 'config') {
    print text('current-context');
    exit;
}
if ($verb eq 'api-versions') {
    print "core.strimzi.io/v1\n";
    exit;
}
# Other contexts and namespaces are empty.
exit($verb ne 'get') if ($options{context} // text('current-context')) ne 'east' || $options{namespace} ne 'kafka';
if ($verb eq 'get') {
    my @kinds = map { s/\..*//r } split /,/, $object;
    my @names = grep { $_ ne '--' } @words[2 .. $#words];
    my $is_single = @names == 1;
    die "Error from server (Forbidden)\n" if -e "forbidden-$object" && grep { !/-incident$/ } @names;
    @names = ($options{'field-selector'} // '') =~ /=(.*)/ ? $1 : '*' unless @names;
    my @found = grep { length } map { text($_) } map { my $kind = $_; map { glob "objects/$kind-$_" } @names } @kinds;
    # Only the label `team` selects.
    if (my ($team) = ($options{selector} // '') =~ /^team=(.*)/) { @found = grep { /"team":"$team"/ } @found }
    print $is_single ? @found : '{"items": [' . join(',', @found) . ']}';
    exit;
}

# The file of a pod has the address of its port. Any change of the file stands for a new pod.
my $place = 'ports/' . ($object =~ tr{/}{-}r) . $name;
my $pod = text($place);
die qq(error: pods "x" is forbidden: User "ann" cannot create resource "pods/portforward"\n) if -e 'forbidden';
die "error: unable to forward port because pod is not running\n" unless $pod;
# The API server gets no answer from a frozen machine.
select undef, undef, undef, undef if $pod eq 'frozen';
my $entrance = IO::Socket::INET->new(LocalAddr => $options{address}, Listen => 128) or die;
print "Forwarding from $options{address}:", $entrance->sockport, " -> $name\n";
my ($sockets, %other) = IO::Select->new($entrance);
while (my ($socket) = $sockets->can_read) {
    my $is_same = text($place) eq $pod;
    if ($socket == $entrance) {
        my $near = $entrance->accept or next;
        print "Handling connection\n";
        # Like kubectl, it notices the end of its pod only at the next connection.
        my $far = $is_same && IO::Socket::INET->new((split ' ', $pod)[0]) or die "error: lost connection to pod\n";
        @other{$near, $far} = ($far, $near);
        $sockets->add($near, $far);
        next;
    }
    my $bytes;
    next if $is_same && sysread($socket, $bytes, 65536) && print { $other{$socket} } $bytes;
    my @pair = ($socket, $other{$socket});
    $sockets->remove(@pair);
    delete @other{@pair};
    close $_ for @pair;
}
